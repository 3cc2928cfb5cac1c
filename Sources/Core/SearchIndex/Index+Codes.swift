package import LedgerCore
import SQLite

extension Index {
    /// The different tokens that resources of a type have for a parameter, whoever may see them.
    package func distinctTokens(
        of parameter: String, type: String
    ) throws -> [(system: String?, code: String)] {
        try read { db in
            guard let parameter = try names.number(.parameter, parameter, db),
                let type = try names.number(.type, type, db)
            else { return [] }
            let all = PostingKey(.token, type, parameter)
            var tokens = [(system: String?, code: String)]()
            var last = [UInt8]()
            try Postings(db).forEachSorted(KeyScan(all)) { key in
                let value = key.dropLast(PostingKey.resourceBytes)
                guard !value.elementsEqual(last) else { return true }
                last = [UInt8](value)
                var reader = KeyReader(key, after: all.bytes.count)
                let system = try names.text(.system, reader.name(), db)
                tokens.append((system, String(decoding: reader.text(), as: UTF8.self)))
                return true
            }
            return tokens
        }
    }

    /// The codes of a parameter, in any system, that differ from `code` only in the case of ASCII
    /// letters and by separators. It follows the prefixes that exist, so it scans nothing.
    ///
    /// - Parameter code: without separators.
    package func spellings(
        of code: String, separators: [UInt8], parameter: String, type: String
    ) throws -> Set<String> {
        try read { db in
            guard let parameter = try names.number(.parameter, parameter, db),
                let type = try names.number(.type, type, db)
            else { return [] }
            let postings = try Postings(db)
            let wanted = Array(code.utf8)
            var waiting = try db.all(
                "SELECT system FROM token_systems WHERE type = ? AND parameter = ?",
                [.integer(type), .integer(parameter)]
            ) { (all: PostingKey(.token, type, parameter, $0.integer(0)), text: [UInt8](), at: 0) }
            var found = Set<String>()
            while let (all, text, place) = waiting.popLast() {
                var next = separators.map { (byte: $0, place: place) }
                if place < wanted.count {
                    let byte = wanted[place]
                    let isLetter = (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte | 0x20)
                    next += (isLetter ? [byte, byte ^ 0x20] : [byte]).map { ($0, place + 1) }
                } else if try postings.first(all.text(text), { $0 }) != nil {
                    found.insert(String(decoding: text, as: UTF8.self))
                }
                for (byte, place) in next
                where try postings.first(all.textPrefix(text + [byte]), { $0 }) != nil {
                    waiting.append((all, text + [byte], place))
                }
            }
            return found
        }
    }

    /// A parameter's system-less codes in the byte range `low..<high`, sorted, each with its
    /// record. May be called from an `IndexScope`.
    package func codes(
        from low: String, below high: String, of parameter: String, types: [String]
    ) throws -> [(code: String, record: Identifier)] {
        try look { db in
            var found = [(code: [UInt8], resource: Int64)]()
            try forEachCode(from: low, below: high, of: parameter, types: types) { code, resource in
                found.append((code, resource))
                return true
            }
            found.sort {
                $0.code == $1.code
                    ? $0.resource < $1.resource : $0.code.lexicographicallyPrecedes($1.code)
            }
            return zip(found, try resources(found.map(\.resource), db)).map {
                (String(decoding: $0.code, as: UTF8.self), $1.record)
            }
        }
    }

    /// Visits the same codes in no order, each with its record's position, until the visitor
    /// returns `false`. It reads no rows.
    package func forEachCode(
        from low: String, below high: String, of parameter: String, types: [String],
        _ visit: (_ code: [UInt8], _ position: Int64) throws -> Bool
    ) throws {
        try look { db in
            guard let parameter = try names.number(.parameter, parameter, db) else { return }
            let postings = try Postings(db)
            for type in try types.compactMap({ try names.number(.type, $0, db) }) {
                let all = PostingKey(.token, type, parameter, IndexNames.none)
                var scan = KeyScan(all)
                scan.lower = all.textPrefix(low.utf8).bytes
                scan.upper = all.textPrefix(high.utf8).bytes
                let isComplete = try postings.forEach(scan) { key in
                    var reader = KeyReader(key, after: all.bytes.count)
                    return try visit(reader.text(), key.resource)
                }
                guard isComplete else { return }
            }
        }
    }
}

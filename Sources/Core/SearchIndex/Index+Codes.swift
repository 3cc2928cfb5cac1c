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

    /// A parameter's system-less codes in the byte range `low..<high`, sorted, each with its
    /// record. May be called from an `IndexScope`.
    package func codes(
        from low: String, below high: String, of parameter: String, types: [String]
    ) throws -> [(code: String, record: Identifier)] {
        try look { db in
            guard let parameter = try names.number(.parameter, parameter, db) else { return [] }
            let postings = try Postings(db)
            var found = [(code: [UInt8], resource: Int64)]()
            for type in try types.compactMap({ try names.number(.type, $0, db) }) {
                let all = PostingKey(.token, type, parameter, IndexNames.none)
                var scan = KeyScan(all)
                scan.lower = all.textPrefix(low.utf8).bytes
                scan.upper = all.textPrefix(high.utf8).bytes
                try postings.forEach(scan) { key in
                    var reader = KeyReader(key, after: all.bytes.count)
                    found.append((reader.text(), key.resource))
                    return true
                }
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
}

import SQLite

/// The keys of a sort, with their parameter names resolved to numeric ids.
///
/// A key's bytes are 0 and the value, or 1 where there is none. A number is 8 bytes, a text ends
/// with 0, and both are inverted where the order descends.
struct SortOrder {
    /// Texts sort by this many bytes, then by creation, because cursors contain them.
    fileprivate static let textBytesMax = 128

    private let sort: IndexSort
    let keys: [(key: SortKey, parameters: [Int64])]

    init(_ sort: IndexSort, _ names: IndexNames, _ db: Database) throws {
        self.sort = sort
        guard case .keys(let keys) = sort else {
            self.keys = []
            return
        }
        self.keys = try keys.map { key in
            switch key.values {
            case .fhirId, .lastUpdated: (key, [])
            case .ranges(let codes), .strings(let codes), .codes(let codes):
                (key, try codes.compactMap { try names.number(.parameter, $0, db) })
            }
        }
    }

    var hasKeys: Bool { !keys.isEmpty }

    func place(of candidate: Candidate) throws -> IndexCursor {
        var bytes = [UInt8]()
        for (key, parameters) in keys {
            var best: [UInt8] = [1]
            func consider(_ value: [UInt8]) {
                if value.lexicographicallyPrecedes(best) { best = value }
            }
            if key.values == .fhirId { consider(key.bytes(candidate.fhirId.utf8)) }
            if key.values == .lastUpdated { consider(key.bytes(candidate.lastUpdatedMs)) }
            for parameter in parameters {
                _ = try candidate.hasValue(of: parameter) { value in
                    switch value {
                    case .date(let low, let high, _):
                        consider(key.bytes(key.isDescending ? high : low))
                    case .string(let text):
                        consider(
                            key.bytes(IndexText.fold(String(decoding: text, as: UTF8.self)).utf8))
                    case .token(_, let code), .reference(_, let code): consider(key.bytes(code))
                    case .text, .group: break
                    }
                    return false
                }
            }
            bytes += best
        }
        return IndexCursor(
            sort: sort, lastUpdatedMs: candidate.lastUpdatedMs, resource: candidate.id, key: bytes)
    }
}

extension SortKey {
    private var mask: UInt8 { isDescending ? 0xFF : 0 }

    func bytes(_ number: Int64) -> [UInt8] {
        let bits = (UInt64(bitPattern: number) ^ 1 << 63).bigEndian
        return withUnsafeBytes(of: bits) { [0] + $0.map { $0 ^ mask } }
    }

    func bytes(_ text: some Sequence<UInt8>) -> [UInt8] {
        [0] + (Array(text.prefix(SortOrder.textBytesMax)) + [0]).map { $0 ^ mask }
    }

    /// The number at the start of a cursor's bytes.
    func number(beginning bytes: [UInt8]) -> Int64 {
        bytes.dropFirst().prefix(8).reduce(0) { $0 << 8 | Int64($1 ^ mask) } ^ .min
    }

    /// The text at the start of a cursor's bytes; `nil` where it was cut.
    func text(beginning bytes: [UInt8]) -> [UInt8]? {
        let text = Array(bytes.dropFirst().map { $0 ^ mask }.prefix { $0 != 0 })
        return text.count < SortOrder.textBytesMax ? text : nil
    }
}

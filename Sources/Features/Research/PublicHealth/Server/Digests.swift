import FoundationEssentials
import LedgerCore

/// JSON that is equal for equal values.
func encoded(_ value: some Encodable) throws -> [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    return [UInt8](try encoder.encode(value))
}

extension Identifier {
    /// The first half of a digest.
    init(truncating digest: Digest) throws {
        try self.init(field: digest.bytes.prefix(Identifier.size), of: "digest")
    }

    /// The same for equal texts.
    init(hashing text: String) throws { try self.init(truncating: Digest.sha256(Array(text.utf8))) }
}

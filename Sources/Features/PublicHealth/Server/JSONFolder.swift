import FeatureKit
import FoundationEssentials
import LedgerCore
import LedgerRuntime
import NodeSupport

/// The feature's folders in the data directory.
enum StoredKind: String, CaseIterable {
    case conditions = "notifiable-conditions"
    case reports = "case-reports"
    case alerts = "outbreak-alerts"
}

/// Values of one type, each in an encrypted file.
struct JSONFolder<Value: Codable>: Sendable {
    let files: SealedFolder

    init(_ kind: StoredKind, _ context: NodeContext) {
        files = SealedFolder(
            context.configuration.directory.path + "/" + kind.rawValue, context.identity)
    }

    func read(_ name: Identifier) -> Value? {
        files.read(name).flatMap { try? JSONDecoder().decode(Value.self, from: Data($0)) }
    }

    func all() throws -> [Identifier: Value] {
        try files.names().reduce(into: [:]) { $0[$1] = read($1) }
    }

    func write(_ value: Value, as name: Identifier) throws {
        try files.write(try encoded(value), as: name)
    }
}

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

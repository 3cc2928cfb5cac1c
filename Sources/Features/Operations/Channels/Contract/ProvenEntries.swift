package import Contracts
package import LedgerCore
package import SwiftProtobuf

/// Entries of another ledger's state, checked against one of its roots.
package struct ProvenEntries: Sendable {
    /// The block of that ledger after which they had these values.
    package let height: UInt64
    /// In the order of the proof.
    package let keys: [StateKey]
    private let values: [StateKey: [UInt8]?]

    /// - Throws: `Refusal` unless each entry leads to `root`, and is shown once.
    package init(_ entries: [WireProvenState], root: Digest, height: UInt64) throws {
        self.height = height
        keys = entries.map { StateKey(bytes: [UInt8]($0.key)) }
        var values = [StateKey: [UInt8]?]()
        for (key, entry) in zip(keys, entries) {
            guard !entry.hasSeal, entry.proof?.holds(key: key.bytes, root: root) == true,
                values.updateValue(entry.present ? [UInt8](entry.value) : nil, forKey: key) == nil
            else { throw Refusal(.proofInvalid) }
        }
        self.values = values
    }

    /// An entry's value; `nil` if it is proven absent.
    ///
    /// - Throws: `Refusal` if the proof says nothing about the key.
    package func value(_ key: StateKey) throws -> [UInt8]? {
        guard let value = values[key] else { throw Refusal(.proofInvalid) }
        return value
    }

    /// The value decoded. Another ledger's signers can vouch for any bytes, so a malformed value is
    /// a refusal and not damage.
    package func value<Message: SwiftProtobuf.Message>(
        _ key: StateKey, as type: Message.Type
    ) throws -> Message? {
        do { return try value(key).map { try Wire.entry(type, from: $0) } } catch {
            throw Refusal(.proofInvalid)
        }
    }
}

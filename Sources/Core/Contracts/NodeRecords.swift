package import LedgerCore

/// Records that a node writes and erases in its own name, from version 4 of the records contract.
///
/// Their ids end in a fixed suffix. A node's signature is good for these records alone, so it
/// cannot erase a clinical record without a privacy officer.
package enum NodeRecords {
    private static let version: UInt32 = 4
    /// 48 bits, which no random id has by chance; 80 random bits remain.
    private static let suffix = Array("-node-".utf8)

    /// Whether the ledger lets nodes write and erase.
    package static func areActive(_ state: StateOverlay) throws -> Bool {
        try ContractVersions.table(state).contracts.contains {
            $0.name == Contracts.Name.records.rawValue && $0.newest >= version
        }
    }

    /// Whether an id is of such a record.
    package static func contains(_ record: Identifier) -> Bool {
        record.bytes.suffix(suffix.count).elementsEqual(suffix)
    }

    /// Turns a random id into a node record's id by replacing its suffix.
    package static func id(from random: Identifier) -> Identifier {
        Identifier(Array(random.bytes.dropLast(suffix.count)) + suffix) ?? random
    }
}

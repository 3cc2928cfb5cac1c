import Contracts
import FoundationEssentials
package import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Vault

/// Moving into records what Cairn 0.5.0 kept in a folder.
extension PatientRecordStore {
    /// Has the primary pass each file of a `legacy` folder to `move` and delete it, and then the
    /// folder. Call it in `NodeFeature.open`. Reads and writes of this store wait for it.
    ///
    /// A damaged file stays and is reported; the others are moved.
    ///
    /// - Parameters:
    ///   - move: stores a file's values with `adopt`. After a crash it gets the file again.
    ///   - finish: called once all files are moved.
    package func migrate<Old: Codable & Sendable>(
        _ migration: DataMigration, from declaration: StoreDeclaration, _ context: NodeContext,
        move: @escaping @Sendable (Identifier, Old) async throws -> Void,
        finish: @escaping @Sendable () throws -> Void = {}
    ) throws {
        let folder = try FeatureStore<Old>(declaration, context)
        let end: @Sendable () throws -> Void = {
            try finish()
            try folder.removeLegacyFolder()
        }
        guard try !folder.names().isEmpty else { return try end() }
        context.migrator.atPrimary(migration, old: (declaration.path, gate)) {
            var damage: NodeError?
            for name in try folder.names() {
                do {
                    if let old = try folder.read(name) { try await move(name, old) }
                    try folder.remove(name)
                } catch let error as NodeError where error.code == .damaged { damage = error }
            }
            if let damage { throw damage }
            try end()
        }
    }

    /// Stores a value of an earlier release, unless its patient or a source was erased.
    ///
    /// The record's id follows from the name. So a value is taken over once only, and no old copy
    /// of the folder brings back what was removed since.
    ///
    /// - Returns: the id of its record; `nil` if the value was dropped.
    @discardableResult
    package func adopt(_ value: Value) async throws -> Identifier? {
        let key = Self.key(name: value.filing.name)
        let turn = await records.turns.take([key])
        defer { turn.end() }
        if let known = try find(key).last { return known.row.record }
        // The secret is stored among the patients' random ids. No FHIR id has a slash.
        let secret = try records.vault.keystore.patient(named: "private/migration") { nil }
        let derived = Digest.sha256(secret.bytes + key.utf8).bytes.prefix(Identifier.size)
        let record = NodeRecords.id(from: try Identifier(field: Data(derived), of: "record"))
        guard try records.state.record(record) == nil else { return nil }
        do {
            return try await write(value, as: record, after: nil).record
        } catch let error as NodeError where error.code == .gone {
            return nil
        }
    }
}

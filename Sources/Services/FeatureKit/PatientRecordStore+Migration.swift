import Contracts
import FoundationEssentials
package import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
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
        _ declaration: StoreDeclaration, _ context: NodeContext,
        move: @escaping @Sendable (Identifier, Old) async throws -> Void,
        finish: @escaping @Sendable () throws -> Void = {}
    ) throws {
        let folder = try FeatureStore<Old>(declaration, context)
        let end: @Sendable () throws -> Void = {
            try finish()
            try folder.removeLegacyFolder()
        }
        guard try !folder.names().isEmpty else { return try end() }
        if isWritable { migration.change { $0 = .running } }
        context.services.add(
            MigrationWorker(
                path: declaration.path, state: migration, isPrimary: { isWritable },
                queue: RetryQueue("migrate-\(Value.kind)", context.services)
            ) { [migration] in
                var damage: NodeError?
                for name in try folder.names() {
                    do {
                        if let old = try folder.read(name) { try await move(name, old) }
                        try folder.remove(name)
                    } catch let error as NodeError where error.code == .damaged { damage = error }
                }
                migration.change { $0 = .done }
                if let damage { throw damage }
                try end()
            }, as: (any BackgroundWorker).self, (any ErasureParticipant).self,
            (any HealthSource).self)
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

private struct MigrationWorker: PrimaryWorker, ErasureParticipant, HealthSource {
    let path: String
    let state: Watched<MigrationState>
    let isPrimary: @Sendable () -> Bool
    let queue: RetryQueue<Int>
    let work: @Sendable () async throws -> Void

    var healthWarnings: [String] {
        guard !isPrimary() else { return [] }
        return ["no erasure reaches this replica's folder \(path) of an earlier release; delete it"]
    }

    func confirmErased() throws {
        guard state.withLock({ $0 != .done }) else { return }
        throw ErasurePending("the folder \(path) of an earlier release is not converted yet")
    }

    func run(_ environment: WorkerEnvironment) async {
        state.change { $0 = .running }
        await queue.retry(0) {
            do {
                guard environment.servesRecords() else {
                    throw NodeError(.unavailable, "the node has not caught up with the ledger yet")
                }
                try await work()
            } catch {
                state.change { if $0 == .running { $0 = .failing } }
                throw error
            }
        }
    }
}

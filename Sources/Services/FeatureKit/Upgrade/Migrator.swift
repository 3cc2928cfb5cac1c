import NodeSupport
import Ordering
import Synchronization

/// Holds back the users of data while a ``DataMigration`` converts it.
package final class MigrationGate: Sendable {
    fileprivate enum State { case running, failing, open }

    fileprivate let state = Watched(State.open)

    /// How long a request waits for a migration.
    private static let waitMax = Duration.seconds(10)

    /// An open gate.
    package init() {}

    /// Waits for a running migration. While one is failing this is `false`.
    package func isOpen() async -> Bool {
        await state.wait(atMost: Self.waitMax) { $0 == .running }
        return state.withLock { $0 == .open }
    }

    /// Waits for a running migration, and throws unless it has ended.
    package func pass() async throws {
        if state.withLock({ $0 != .open }), await !isOpen() { try requireOpen() }
    }

    /// Throws `NodeError.unavailable` until the migration has ended.
    package func requireOpen() throws {
        guard state.withLock({ $0 != .open }) else { return }
        throw NodeError(
            .unavailable, "this node is still converting its data after an upgrade",
            hint: "try again later")
    }
}

/// Runs the ``DataMigration``s that features add in `NodeFeature.open`. One that fails is retried,
/// shows at `/readyz`, and does not hold up the others.
package final class Migrator: Sendable {
    private struct Step {
        let isLocal: Bool
        var old: (folder: String, gate: MigrationGate)?
        let convert: @Sendable () async throws -> Void
    }

    private let role: (any NodeRole)?
    private let queue: RetryQueue<DataMigration>
    private let pending = Mutex<[DataMigration: Step]>([:])

    init(_ services: FeatureServices, role: (any NodeRole)?) {
        self.role = role
        queue = RetryQueue("migrations", services)
    }

    private var isPrimary: Bool { role?.isPrimary ?? true }
    private var steps: [(key: DataMigration, value: Step)] {
        pending.withLock { $0 }.sorted { $0.key < $1.key }
    }

    /// Converts this node's own files, before it serves.
    package func atStart(
        _ migration: DataMigration, _ convert: @escaping @Sendable () throws -> Void
    ) {
        pending.withLock { $0[migration] = Step(isLocal: true, convert: convert) }
    }

    /// Converts what the member's nodes share, once its primary has caught up with the ledger.
    ///
    /// - Parameter old: a folder with patients' data, and the gate that is closed meanwhile.
    ///   Erasures are not confirmed until it opens.
    package func atPrimary(
        _ migration: DataMigration, old: (folder: String, gate: MigrationGate)? = nil,
        _ convert: @escaping @Sendable () async throws -> Void
    ) {
        if isPrimary { old?.gate.state.change { $0 = .running } }
        pending.withLock { $0[migration] = Step(isLocal: false, old: old, convert: convert) }
    }

    func convertLocalFiles() async {
        for (migration, step) in steps where step.isLocal {
            _ = await attempt(migration, step, isCurrent: true)
        }
    }

    /// - Returns: the pause before the next attempt; `nil` if the migration has ended.
    private func attempt(_ migration: DataMigration, _ step: Step, isCurrent: Bool) async
        -> Duration?
    {
        await queue.attempt(migration) {
            defer { step.old?.gate.state.change { if $0 == .running { $0 = .failing } } }
            guard isCurrent else {
                throw NodeError(.unavailable, "the node has not caught up with the ledger yet")
            }
            do { try await step.convert() } catch let error as NodeError
                where error.code == .damaged
            {
                // The other files were converted.
                step.old?.gate.state.change { $0 = .open }
                throw error
            }
            step.old?.gate.state.change { $0 = .open }
            pending.withLock { $0[migration] = nil }
        }
    }
}

extension Migrator: PrimaryWorker, ErasureParticipant, HealthSource {
    package func run(_ environment: WorkerEnvironment) async {
        for (_, step) in steps { step.old?.gate.state.change { $0 = .running } }
        while !Task.isCancelled {
            var pauses: [Duration?] = []
            for (migration, step) in steps {
                pauses.append(
                    await attempt(migration, step, isCurrent: environment.servesRecords()))
            }
            guard let pause = pauses.compactMap(\.self).min() else { return }
            do { try await Task.sleep(for: pause) } catch { return }
        }
    }

    package func confirmErased() throws {
        for old in steps.compactMap(\.value.old) where old.gate.state.withLock({ $0 != .open }) {
            throw ErasurePending(
                "the folder \(old.folder) of an earlier release is not converted yet")
        }
    }

    package var healthWarnings: [String] {
        steps.compactMap { isPrimary ? nil : $0.value.old?.folder }.map {
            "erasures may not reach this replica's folder \($0) of an earlier release; delete it"
        }
    }
}

extension NodeContext {
    /// Takes the features' migrations.
    package var migrator: Migrator { services[Migrator.self] }
}

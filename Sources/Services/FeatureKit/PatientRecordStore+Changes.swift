import NodeSupport
package import RecordStore
import SearchIndex

extension PatientRecordStore {
    /// Has some work done in the background at the start and after values were written or erased,
    /// for what must follow the store although nobody reads it. Call it in `NodeFeature.open`.
    package func afterChanges(
        _ context: NodeContext, _ sequel: @escaping @Sendable () async throws -> Void
    ) {
        let queue = RetryQueue<String>("\(Value.kind)-changes", context.services)
        records.index.observe { [weak queue] changes in
            if changes.contains(where: Self.mayHold) { queue?.add(Value.kind) }
        }
        context.services.add(
            StoreSequel(kind: Value.kind, queue: queue, gate: gate, sequel: sequel),
            as: (any BackgroundWorker).self)
    }

    /// For `WorklistRule.follows`: true if a change wrote one of this store's values, or erased a
    /// private record.
    package static func mayHold(_ change: FoundRecord) -> Bool {
        change.row.isPrivate
            && change.mayMatch([
                .token(parameter: PrivateRecord.parameter, anyOf: [.noSystem(code: Value.kind)])
            ])
    }
}

private struct StoreSequel: BackgroundWorker {
    let kind: String
    let queue: RetryQueue<String>
    let gate: MigrationGate
    let sequel: @Sendable () async throws -> Void

    func run(_ environment: WorkerEnvironment) async {
        await queue.run(startingWith: [kind]) { _ in
            if await gate.isOpen() {
                try await sequel()
            } else {
                // The migration reports its own failure.
                queue.add(kind, after: .seconds(10))
            }
        }
    }
}

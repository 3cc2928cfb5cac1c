import CairnKit

/// Keeps the open orders, and those whose results await acknowledgement.
final class ResultTracker: Sendable {
    let access: AccessControl
    let openOrders: Worklist<OpenOrderRule>
    let results: Worklist<PendingResultRule>
    private let turns = KeyedMutex()

    init(_ context: NodeContext) {
        access = context.access
        openOrders = Worklist(OpenOrderRule(access: context.access), context)
        results = Worklist(PendingResultRule(access: context.access), context)
    }

    /// False while some order or result cannot be read.
    var isComplete: Bool { openOrders.isComplete && results.isComplete }

    /// Serializes the console's changes to one order, so that each sees the one before.
    func changing<Result>(order id: String, _ change: () async throws -> Result) async rethrows
        -> Result
    {
        let turn = await turns.take(["ServiceRequest/\(id)"])
        defer { turn.end() }
        return try await change()
    }

    /// Critical ones first, then the oldest.
    func pending() async throws -> [PendingResult] {
        try await results.entries().map(\.item).sorted {
            ($0.criticalMs ?? .max, $0.reportedMs) < ($1.criticalMs ?? .max, $1.reportedMs)
        }
    }
}

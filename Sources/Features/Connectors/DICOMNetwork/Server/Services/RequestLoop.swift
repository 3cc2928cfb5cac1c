import CairnKit
import ImagingParser

/// Answers the requests of one association in order, and reports storage commitment between them.
/// A report that the peer does not confirm here goes to the `CommitmentReporter`.
struct RequestLoop {
    let listener: DICOMListener
    let association: Association
    let requester: Association.Requester

    /// A scanner that expects its report on a new association releases this one at once.
    private static let releaseTime = Duration.milliseconds(500)
    private static let responseTime = Duration.seconds(10)
    /// With more reports outstanding, the node sends them without waiting for a pause.
    private static let owedMax = 8

    func run() async throws {
        var owed = [Commitment]()
        var sent = Message?.none
        var count = 0
        defer { owed.forEach(listener.commitments.add) }
        while true {
            if let next = owed.first, try await isDue(owed.count, isSent: sent != nil) {
                if sent == nil {
                    count += 1
                    let (message, result) = try await next.report(
                        id: count, on: next.context, listener.node)
                    try await association.send(message, result.encoded(next.context.syntax))
                    sent = message
                } else {
                    listener.commitments.add(owed.removeFirst())
                    sent = nil
                }
                continue
            }
            guard let message = try await association.receive() else { return }
            if message.isResponse, count > 0 {
                if message.hasDataSet { try await association.readDataSet(of: message) { _ in } }
                guard sent.map(message.answers) == true else { continue }
                let commitment = owed.removeFirst()
                if message[.status] != 0 { listener.commitments.add(commitment) }
                sent = nil
            } else if message.kind != .cancel {
                // A cancellation may cross the last response to its request.
                let exchange = Exchange(
                    listener: listener, association: association, requester: requester,
                    request: message)
                if let commitment = try await exchange.answer() { owed.append(commitment) }
            }
        }
    }

    /// Whether to send the next report, or to stop waiting for its response.
    private func isDue(_ count: Int, isSent: Bool) async throws -> Bool {
        guard count <= Self.owedMax * (isSent ? 2 : 1) else { return true }
        return try await !association.hasInput(
            within: isSent ? Self.responseTime : Self.releaseTime)
    }
}

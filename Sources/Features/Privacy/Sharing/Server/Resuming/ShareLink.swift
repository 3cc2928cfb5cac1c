import BreakGlass
import CairnKit

/// Carries batches to and from one member: whole, or in resumable parts on a slow link and after a
/// failure.
final class ShareLink: Sendable {
    private struct State {
        /// Set after a failure, until an exchange leaves nothing more to transfer.
        var wasCut = false
        var budget = ShareLink.budgets.lowerBound
        /// What the other node has of this one's batch.
        var arrived: [SharePart.Piece] = []
    }

    private let receiver: ShareReceiver
    private let isSlow: Bool
    private let state = Mutex(State())

    /// The range of part sizes. The smallest takes four seconds at 64 kbit/s.
    private static let budgets = (32 << 10)...ShareSender.bytesMax
    /// Parts grow or shrink until one takes this long.
    private static let partTime = Duration.seconds(3)...Duration.seconds(10)

    init(_ receiver: ShareReceiver, isSlow: Bool) {
        self.receiver = receiver
        self.isSlow = isSlow
    }

    func noteCut() {
        state.withLock {
            $0.wasCut = true
            $0.budget = Self.budgets.lowerBound
        }
    }

    func noteIdle() { state.withLock { $0.wasCut = false } }

    /// - Returns: the next batch, or `nil` if only a part of it came.
    func fetch(_ progress: [UInt8], from member: Identifier, _ transport: SharingTransport)
        async throws -> WireShareBatch?
    {
        let answer = try await post("share-parts", transport) {
            SharePart(
                body: progress, pieces: receiver.partials.arrived(from: member), budget: $0.budget)
        }
        if let answer { return try receiver.assemble(answer, from: member) }
        return try WireShareBatch(decoding: await transport.fetch(progress))
    }

    /// Sends a batch or its next part, and returns the other node's progress.
    func hand(_ batch: [UInt8], _ transport: SharingTransport) async throws -> [UInt8] {
        let answer = try await post("copy-parts", transport) {
            try SharePart(of: batch, after: $0.arrived, budget: $0.budget)
        }
        guard let answer else { return try await transport.hand(batch) }
        state.withLock { $0.arrived = answer.pieces }
        return answer.body
    }

    /// - Returns: `nil` if batches go whole.
    private func post(
        _ route: String, _ transport: SharingTransport, _ make: (State) throws -> SharePart
    ) async throws -> SharePart? {
        let known = state.withLock { $0 }
        let start = ContinuousClock.now
        guard isSlow || known.wasCut else { return nil }
        let part = try make(known)
        let answer = try SharePart(
            decoding: await transport.post("/peer/v1/\(route)", part.encoded))
        let time = ContinuousClock.now - start
        let bounds = Self.budgets
        state.withLock {
            if time > Self.partTime.upperBound {
                $0.budget = max($0.budget / 2, bounds.lowerBound)
            } else if time < Self.partTime.lowerBound, !part.isLast || !answer.isLast {
                $0.budget = min($0.budget * 2, bounds.upperBound)
            }
        }
        return answer
    }
}

extension ShareReceiver {
    /// - Returns: the batch, once a part completes it.
    fileprivate func assemble(_ part: SharePart, from custodian: Identifier) throws
        -> WireShareBatch?
    {
        let batch = try WireShareBatch(decoding: part.body)
        if let whole = partials.add(part, of: batch, from: custodian) { return whole }
        reads.note(batch, from: custodian)
        emergencies.note(
            given: Digest(batch.share), hasMore: !batch.file, by: custodian, isAsked: true)
        return nil
    }
}

/// The other end of a `ShareLink`.
extension CairnNode {
    func sharePart(_ message: [UInt8], with peer: PeerDirectory.Node) async throws -> [UInt8] {
        let asked = try SharePart(decoding: message)
        let batch = try await share(asked.body, with: peer)
        return try SharePart(of: batch, after: asked.pieces, budget: asked.budget).encoded
    }

    func takePart(_ message: [UInt8], from peer: PeerDirectory.Node) async throws -> [UInt8] {
        let receiver = sharing.receiver
        let progress =
            if let batch = try receiver.assemble(SharePart(decoding: message), from: peer.member) {
                try await takeShared(Wire.encode(batch), from: peer)
            } else {
                Wire.encode(try receiver.progress(for: peer.member))
            }
        return SharePart(body: progress, pieces: receiver.partials.arrived(from: peer.member))
            .encoded
    }
}

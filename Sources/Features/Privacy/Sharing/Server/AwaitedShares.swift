package import CairnKit

/// Shares whose copies a request is waiting for.
///
/// A progress message lists thousands of shares, and gets a batch for one. While somebody waits,
/// messages list only the awaited ones, so the wait does not grow with all that two members share.
final class AwaitedShares: Sendable {
    private struct State {
        /// How many wait for each.
        var waiters: [Digest: Int] = [:]
        /// When all of a member's shares were last named.
        var named: [Identifier: ContinuousClock.Instant] = [:]
    }
    private let state = Mutex(State())
    /// Counts the batches that were taken.
    fileprivate let batches = Watched(0)

    /// All shares are named at least this often, since an objection travels with its share.
    private static let allWithin = Duration.seconds(1)

    func noteBatch() { batches.change { $0 &+= 1 } }

    /// The shares that the next message to a member names; `nil` for all.
    func turn(of custodian: Identifier, in table: ShareTable)
        -> [(id: Digest, share: WireShareState)]?
    {
        let wanted = state.withLock { Array($0.waiters.keys) }.sorted()
            .compactMap { id in table.share(id).map { (id: id, share: $0) } }
            .filter { Identifier($0.share.custodian) == custodian }
        let isTurn = state.withLock { state in
            let isRecent = state.named[custodian].map { .now < $0 + Self.allWithin } ?? false
            if wanted.isEmpty || !isRecent { state.named[custodian] = .now }
            return isRecent && !wanted.isEmpty
        }
        return isTurn ? wanted : nil
    }

    fileprivate func count(_ shares: [Digest], by step: Int) {
        state.withLock { state in
            for id in shares {
                let count = state.waiters[id, default: 0] + step
                state.waiters[id] = count > 0 ? count : nil
            }
        }
    }
}

extension ShareExchange {
    /// After this long without a batch, the custodian is asked again: a block may have been late.
    private static let askAgain = Duration.milliseconds(100)

    /// Fetches some of a member's shares before all others, until their copies are here.
    ///
    /// - Returns: whether `isHere` came true in time.
    @discardableResult
    package func awaitCopies(
        of shares: [Digest], from member: Identifier, atMost limit: Duration,
        until isHere: () throws -> Bool
    ) async rethrows -> Bool {
        let awaited = receiver.awaited
        let end = ContinuousClock.now + limit
        awaited.count(shares, by: 1)
        defer { awaited.count(shares, by: -1) }
        var seen: Int?
        while true {
            let batches = awaited.batches.withLock { $0 }
            if try isHere() { return true }
            guard ContinuousClock.now < end, !Task.isCancelled else { return false }
            if seen == nil || seen == batches { table.expect(partner: member) }
            seen = batches
            await awaited.batches.wait(atMost: Self.askAgain) { $0 == batches }
        }
    }
}

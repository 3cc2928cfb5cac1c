import ChainStore
import CivilTime
import LedgerCore
import LedgerRuntime
import NodeSupport
import Replication

/// Something on a ledger that people act on and cannot take back, such as a dispense or a payment.
///
/// The ordering service could show two members different histories, each with such an entry. So it
/// is confirmed only once a final checkpoint covers it (docs/design/ordering.md).
package struct Decision: Sendable {
    /// Where on the ledger it was made.
    package enum Place: Sendable {
        /// In any of the blocks that this node has applied.
        case applied
        case height(UInt64)
        /// In a block with this time, in ms since 1970.
        case time(UInt64)
    }

    let place: Place
    let isOwn: Bool

    /// - Parameter isOwn: whether this member is its only party.
    package init(at place: Place = .applied, isOwn: Bool) {
        self.place = place
        self.isOwn = isOwn
    }
}

extension ChannelLedger {
    /// Somebody stands at a counter meanwhile. Finality usually takes well under a second.
    private static let settleTime = Duration.seconds(10)
    /// A slow link exchanges cosignatures every three seconds.
    private static let slowSettleTime = Duration.seconds(30)

    /// Waits until a decision is confirmed. A repeated request must call this too.
    ///
    /// - Parameters:
    ///   - what: the subject of the error's sentence, such as "the payment".
    ///   - warning: what must not be done meanwhile.
    /// - Throws: `NodeError.notConfirmed` if that takes too long. The decision stays on this node's
    ///   ledger, and is confirmed once enough members are back.
    package func settle(
        _ decision: Decision, _ what: String, warning: String,
        hint: String = "repeat the request with the same key, which changes nothing more"
    ) async throws {
        guard try !isSettled(decision) else { return }
        let height = if case .height(let known) = decision.place { known } else { try applied() }
        let time = consortium.peers.isLinkSlow ? Self.slowSettleTime : Self.settleTime
        let final = try await finality.wait(
            covering: try reader.requireHeader(height).logSize, atMostMs: time.wholeMilliseconds)
        guard final == nil, try !isSettled(decision) else { return }
        throw NodeError(
            .notConfirmed, "\(what) is not confirmed by enough members yet: \(warning)", hint: hint)
    }

    /// Whether a decision is confirmed now.
    package func isSettled(_ decision: Decision) throws -> Bool {
        // Of two members, neither can make anything final without the other. So nothing final can
        // contradict a member's own decision, and it need not depend on the other's node.
        if decision.isOwn, try peers.members().count(where: { $0.until == nil }) <= 2 {
            return true
        }
        let head = try applied()
        guard let final = try finality.final().flatMap({ try reader.height(sealedBySize: $0.size) })
        else { return false }
        return switch decision.place {
        case .applied: final >= head
        case .height(let height): final >= height
        // Block times never decrease.
        case .time(let ms): try final >= head || reader.requireHeader(final + 1).timeMs > ms
        }
    }

    /// The height of the state, which a request can read before the engine's head has moved.
    private func applied() throws -> UInt64 { try reader.state.store.head()?.height ?? 0 }
}

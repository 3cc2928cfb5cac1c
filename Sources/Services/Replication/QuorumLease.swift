import LedgerCore
package import LedgerRuntime
package import NodeSupport
import Synchronization

/// When this node last heard from a majority of the members.
///
/// Whose share of records has ended, the ledger says. A node that is cut off does not learn it, and
/// so reads copies of others' records only for a while after the others vouched for what it has of
/// the ledger: that bounds how long something is read that is not shared any more.
package final class QuorumLease: Sendable {
    private let path: String
    private let silenceMaxMs: UInt64
    /// So far others' clocks may be ahead of this node's.
    private let driftMaxMs: UInt64
    private let clock: @Sendable () -> UInt64
    private let times: Mutex<Times>

    private struct Times {
        /// Milliseconds since 1970, by the others' clocks.
        var heardMs: UInt64 = 0
        /// What a restart begins with.
        var keptMs: UInt64 = 0
    }

    /// Where the ledger names no other.
    static let silenceMaxMsDefault: UInt64 = 3_600_000
    /// So much may be forgotten by a restart.
    private static let unkeptMs: UInt64 = 60_000
    /// A number.
    private static let fileBytesMax = 32

    /// - Parameter clock: milliseconds since 1970.
    package init(
        _ directory: DataDirectory, _ state: LedgerState, _ clock: @escaping @Sendable () -> UInt64
    ) throws {
        path = directory.heard
        self.clock = clock
        let parameters = try state.parameters()
        let named = parameters.silenceMaxMs
        silenceMaxMs = named > 0 ? named : QuorumLease.silenceMaxMsDefault
        driftMaxMs = parameters.driftMaxMs
        var keptMs: UInt64 = 0
        if FileSystem.exists(path) {
            let text = try FileSystem.read(path, limitBytes: QuorumLease.fileBytesMax)
            keptMs = UInt64(String(decoding: text, as: UTF8.self)) ?? 0
        }
        times = Mutex(Times(heardMs: keptMs, keptMs: keptMs))
    }

    /// Takes note that a majority vouched for what this node has.
    func note(atMs ms: UInt64) {
        let now = clock()
        let isDue = times.withLock { times in
            // Where all clocks were ahead together, what was heard then says nothing any more.
            times.heardMs = isBehind(now, times.heardMs) ? ms : max(times.heardMs, ms)
            let isNews = times.heardMs > times.keptMs + QuorumLease.unkeptMs
            guard isNews || times.heardMs < times.keptMs else { return false }
            times.keptMs = times.heardMs
            return true
        }
        // Where it cannot be kept, only a restart forgets it.
        if isDue { try? FileSystem.write(Array("\(ms)".utf8), to: path, mode: 0o600) }
    }

    /// Whether a clock is behind what was heard, and does not say how long ago that is.
    private func isBehind(_ now: UInt64, _ heardMs: UInt64) -> Bool {
        heardMs > now && heardMs - now > driftMaxMs
    }

    /// Why copies of others' records are not read at the moment; `nil` where they are.
    package var silence: NodeError? { silence(atMostMs: silenceMaxMs) }

    /// The same where a member bears less silence than the network; 0 is the network's.
    ///
    /// - Parameter isSensitive: for copies of sensitive records, which rest after half of it.
    package func silence(atMostMs ms: UInt64, isSensitive: Bool = false) -> NodeError? {
        let longestMs = ms == 0 ? silenceMaxMs : min(ms, silenceMaxMs)
        let maxMs = isSensitive ? longestMs / 2 : longestMs
        let (now, heardMs) = (clock(), times.withLock { $0.heardMs })
        guard isBehind(now, heardMs) || now > heardMs && now - heardMs > maxMs else { return nil }
        return NodeError(
            .unavailable,
            "this node has not heard from a majority of the members for \(maxMs / 1_000) s, "
                + "and cannot know whether they still share their "
                + (isSensitive ? "sensitive records" : "records"),
            hint: "ask the custodian; shared copies are readable again once a majority is "
                + "reachable, and /network shows who is not"
        )
    }
}

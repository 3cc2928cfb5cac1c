import CivilTime
import LedgerCore
package import LedgerRuntime
package import NodeSupport
import Synchronization

/// When this node last heard from a majority of the validators.
///
/// An isolated node does not learn from the ledger that a share has ended. It therefore serves
/// copies only for a limited time after a majority last cosigned its ledger, which bounds reads
/// under an ended share.
package final class QuorumLease: Sendable {
    private let path: String
    private let silenceMaxMs: UInt64
    /// How far other members' clocks may be ahead of this node's.
    private let driftMaxMs: UInt64
    private let clock: @Sendable () -> UInt64
    private let times: Mutex<Times>

    private struct Times {
        /// Milliseconds since 1970, by the others' clocks.
        var heardMs: UInt64 = 0
        /// The value saved on disk.
        var keptMs: UInt64 = 0
    }

    /// The lease duration if the ledger sets none.
    static let silenceMaxMsDefault = Duration.hours(1).ms
    /// How far the saved value may lag behind.
    private static let unkeptMs = Duration.minutes(1).ms
    /// The file holds one decimal number.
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
            // Discard a time in the future, left from when all clocks were ahead.
            times.heardMs = isBehind(now, times.heardMs) ? ms : max(times.heardMs, ms)
            let isNews = times.heardMs > times.keptMs + QuorumLease.unkeptMs
            guard isNews || times.heardMs < times.keptMs else { return false }
            times.keptMs = times.heardMs
            return true
        }
        // If saving fails, the time is lost only on restart.
        guard isDue else { return }
        FailureLog.attempt("saving the time of the last contact") {
            try FileSystem.write(Array("\(ms)".utf8), to: path, mode: 0o600)
        }
    }

    /// Whether the clock is too far behind the last contact to tell its age.
    private func isBehind(_ now: UInt64, _ heardMs: UInt64) -> Bool {
        heardMs > now && heardMs - now > driftMaxMs
    }

    /// Why copies of other members' records are unavailable; `nil` while the lease is valid.
    package var silence: NodeError? { silence(atMostMs: silenceMaxMs) }

    /// An interval of at most `ms` at which the lease is renewed in good time.
    func renewalMs(_ ms: Int) -> Int { min(ms, Int(clamping: silenceMaxMs / 8)) }

    /// Whether `silence(atMostMs:)` is `nil`.
    package func isValid(atMostMs ms: UInt64) -> Bool { !isSilent(forMs: durationMs(atMost: ms)) }

    private func durationMs(atMost ms: UInt64) -> UInt64 {
        ms == 0 ? silenceMaxMs : min(ms, silenceMaxMs)
    }

    private func isSilent(forMs maxMs: UInt64) -> Bool {
        let now = clock()
        let heardMs = times.withLock { $0.heardMs }
        return isBehind(now, heardMs) || now > heardMs && now - heardMs > maxMs
    }

    /// `silence` with a member's shorter lease duration; 0 uses the network's.
    ///
    /// - Parameter isSensitive: for copies of sensitive records, whose lease is half as long.
    package func silence(atMostMs ms: UInt64, isSensitive: Bool = false) -> NodeError? {
        let maxMs = durationMs(atMost: ms) / (isSensitive ? 2 : 1)
        guard isSilent(forMs: maxMs) else { return nil }
        return NodeError(
            .unavailable,
            "this node has not heard from a majority of the validators for \(maxMs / 1_000) s, "
                + "and cannot know whether they still share their "
                + (isSensitive ? "sensitive records" : "records"),
            hint: "ask the custodian; shared copies are readable again once a majority is "
                + "reachable, and /network shows who is not"
        )
    }
}

import CivilTime
package import Identity
package import NodeSupport
import Synchronization

/// Caches the JWK sets that applications publish at registered URLs (RFC 7517).
///
/// A set is kept as long as its `Cache-Control` says, and an hour at most. An unknown key id causes
/// a refetch, which is rate-limited because anybody can send any id.
package final class PublishedKeys: Sendable {
    private struct Known {
        var keys: [JWK]
        var untilMs: UInt64
        /// The time of the last fetch, successful or not.
        let askedMs: UInt64
    }

    private static let keptSecondsMax = UInt64(Duration.hours(1).wholeSeconds)
    private static let pauseMs: UInt64 = 10_000
    private static let bytesMax = 64 * 1_024

    /// By address.
    private let known = Mutex<[String: Known]>([:])
    private let turns = KeyedMutex()

    /// Creates an empty cache.
    package init() {}

    /// The keys published at a URL; empty if they cannot be fetched.
    ///
    /// - Parameter id: the `kid` of the wanted key; `nil` for any.
    package func keys(
        at url: String, for id: String?, over transport: OutsideTransport?, nowMs: UInt64
    ) async -> [JWK] {
        if let keys = current(url, id, nowMs) { return keys }
        // Whoever comes meanwhile waits for the same answer.
        let turn = await turns.take([url])
        defer { turn.end() }
        if let keys = current(url, id, nowMs) { return keys }
        let answer = try? await transport?.read?(url, PublishedKeys.bytesMax)
        return known.withLock { known in
            var found = Known(keys: [], untilMs: nowMs, askedMs: nowMs)
            if let answer, answer.status == 200, let keys = try? JWKSet(json: answer.body).keys {
                let seconds = min(
                    answer.keptSeconds ?? PublishedKeys.keptSecondsMax,
                    PublishedKeys.keptSecondsMax)
                found.keys = keys.filter { $0.algorithm != nil }
                found.untilMs += seconds * 1_000
            } else if let last = known[url], nowMs < last.untilMs {
                found.keys = last.keys
                found.untilMs = last.untilMs
            }
            known[url] = found
            return found.keys
        }
    }

    /// The cached keys; `nil` if they must be fetched.
    private func current(_ url: String, _ id: String?, _ nowMs: UInt64) -> [JWK]? {
        // Refetch if the clock was set back.
        guard let found = known.withLock({ $0[url] }),
            found.askedMs <= nowMs + PublishedKeys.pauseMs
        else { return nil }
        let isThere = id == nil || found.keys.contains { $0.kid == id }
        let isCurrent = nowMs < found.untilMs && isThere
        return isCurrent || nowMs < found.askedMs + PublishedKeys.pauseMs ? found.keys : nil
    }
}

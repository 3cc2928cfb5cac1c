package import Identity
package import LedgerCore
import Synchronization

/// Limits how many audit events one member or person can make this node store, so that nobody fills
/// the disk: a large burst, then one a second. Queries, key and membership commands, and
/// break-glass events each count as a number of audit events.
package struct RateLimiter {
    static let most = 16_384
    private let atOnce: Int
    private let pause: Duration
    /// When each source's full burst is available again.
    private var rested: [Identifier: ContinuousClock.Instant] = [:]
    /// Beyond this many sources, those whose full burst is available are forgotten.
    private static let restedMax = 65_536

    package init(atOnce: Int = RateLimiter.most, pause: Duration = .seconds(1)) {
        self.atOnce = atOnce
        self.pause = pause
    }

    /// The limit on another member's refusals in a patient's audit log: above normal use, but too
    /// low to bury the other entries.
    package static var ofPatient: RateLimiter { RateLimiter(atOnce: 4_096, pause: .seconds(600)) }

    /// Returns how many of `count` events are allowed, and charges them.
    package mutating func take(
        _ count: Int, of source: Identifier, at now: ContinuousClock.Instant
    ) -> Int {
        if rested.count >= RateLimiter.restedMax { rested = rested.filter { $0.value > now } }
        let start = max(rested[source] ?? now, now)
        let used = Int(((start - now) / pause).rounded(.up))
        let taken = max(0, min(count, atOnce - used))
        rested[source] = start + pause * taken
        return taken
    }

    /// Charges a request's audit events. Local staff are exempt; others are limited because a full
    /// disk stops all reads.
    ///
    /// - Throws: `NodeError.busy` if the limit is exceeded.
    package mutating func take(_ count: Int, of caller: Caller, at member: Identifier) throws {
        let isStaff =
            caller.member == member
            && !caller.roles.allSatisfy { $0 == .patient || $0 == .guardian }
        // Other members are limited as a whole, since they can enrol any number of people.
        let source = caller.member == member ? caller.person : caller.member
        guard !isStaff, !takes(count, of: source) else { return }
        throw NodeError(
            .busy, "you have exceeded this node's rate limit for audited reads",
            hint: "try again later, and request fewer records at a time")
    }

    /// Takes all or none; gives whether it did.
    package mutating func takes(_ count: Int, of source: Identifier) -> Bool {
        let before = rested[source]
        guard take(count, of: source, at: .now) < count else { return true }
        // A refusal costs nothing, or a client that keeps retrying would never succeed.
        rested[source] = before
        return false
    }
}

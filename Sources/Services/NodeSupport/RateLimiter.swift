package import Identity
package import LedgerCore
import Synchronization

/// What one member or person may leave here of what is kept for long, so that nobody fills the disk
/// or takes everybody's room: many receipts at once, and one a second after that. Questions, acts
/// about keys and members, and emergencies count as so many receipts.
package struct RateLimiter {
    static let most = 16_384
    private let atOnce: Int
    private let pause: Duration
    /// When each may leave `atOnce` at once again.
    private var rested: [Identifier: ContinuousClock.Instant] = [:]
    /// Beyond so many, those are forgotten that may.
    private static let restedMax = 65_536

    package init(atOnce: Int = RateLimiter.most, pause: Duration = .seconds(1)) {
        self.atOnce = atOnce
        self.pause = pause
    }

    /// What one other member leaves in the list of each patient: more than people there read of
    /// one, and little enough that the patient finds everything else.
    package static var ofPatient: RateLimiter { RateLimiter(atOnce: 4_096, pause: .seconds(600)) }

    /// Gives how many of those that came are taken.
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

    /// Takes those of a request. On a full disk nothing is read, so that whoever is no staff leaves
    /// no more than a member does.
    ///
    /// - Throws: `NodeError.busy` where it is too much by now.
    package mutating func take(_ count: Int, of caller: Caller, at member: Identifier) throws {
        let isStaff =
            caller.member == member
            && !caller.roles.allSatisfy { $0 == .patient || $0 == .guardian }
        // Another member has as many people as it likes.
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
        // What is refused uses nothing up: whoever tries again and again would never be heard.
        rested[source] = before
        return false
    }
}

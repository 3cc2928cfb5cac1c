import CairnKit

/// Lets a search that counts every Patient skip the link look-ups for Patients without a link.
///
/// It applies only while links are looked up at a high rate. A new link may then take effect a
/// little late; an unlink never does.
final class LinkFilter: Sendable {
    private struct State {
        var windowEnd = ContinuousClock.now
        var questions = 0
        var linkable: Set<Identifier> = []
        var validUntil = ContinuousClock.now
    }

    private let state = Mutex(State())

    /// How many look-ups per second are answered from the index. They take a tenth of that second.
    private static let questionsMax = 1_000
    /// Finding the linkable Patients takes a tenth of the time at most.
    private static let lifetimeFactor = 10

    /// `false` where the Patient has no link.
    func admits(_ record: Identifier, _ index: IdentityIndex) throws -> Bool {
        let now = ContinuousClock.now
        let known: Bool? = state.withLock { state in
            if now >= state.windowEnd {
                state.windowEnd = now + .seconds(1)
                state.questions = 0
            }
            state.questions += 1
            guard state.questions > Self.questionsMax else { return true }
            return now < state.validUntil ? state.linkable.contains(record) : nil
        }
        if let known { return known }
        let linkable = try index.linkable()
        let lifetime = max(.seconds(1), (ContinuousClock.now - now) * Self.lifetimeFactor)
        state.withLock {
            $0.linkable = linkable
            $0.validUntil = .now + lifetime
        }
        return linkable.contains(record)
    }

    func forget() {
        state.withLock {
            $0.linkable = []
            $0.validUntil = .now
        }
    }
}

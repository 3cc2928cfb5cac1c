import CivilTime
package import LedgerCore
import Synchronization

/// Browser sessions, and the one-time links that begin them.
///
/// Both are kept only in memory, under the digest of their secret: a restart ends them all, and a
/// copy of the memory, log or disk holds no usable secret. A secret is 32 random bytes in
/// base64url.
package final class Sessions: Sendable {
    /// How long a link may be used: long enough to walk to another screen, no longer.
    package static let linkLifetimeMs: UInt64 = 600_000
    /// The absolute lifetime of a session: a working day. It is never extended.
    package static let sessionLifetimeMs = Duration.hours(8).ms
    /// The default idle timeout of a session.
    package static let idleMinutes = 30
    /// Links that wait to be used, at some 100 bytes each.
    package static let linksMax = 1_024
    /// The most pending links for one person; beyond that, the oldest is dropped.
    package static let linksPerPersonMax = 4
    /// Sessions at once, at some 200 bytes each.
    package static let sessionsMax = 16_384
    /// The most sessions for one person (desk, ward, phone …); beyond that, the least recently used
    /// one ends.
    package static let sessionsPerPersonMax = 16

    /// The challenges for passkey login.
    package let challenges = LogInChallenges()

    /// After so long without use a session ends.
    package let idleMinutes: Int

    private let state: Mutex<SessionState>

    /// Creates an empty session store.
    package init(idleMinutes: Int = Sessions.idleMinutes) {
        self.idleMinutes = idleMinutes
        state = Mutex(SessionState(idleMs: Duration.minutes(idleMinutes).ms))
    }

    /// Creates a login link's secret for a person.
    ///
    /// - Parameter key: the person's key that requested the link, if any.
    /// - Throws: ``SessionProblem/busy`` if too many links are pending.
    package func makeLink(
        for person: Identifier, by key: Digest? = nil, nowMs: UInt64
    ) throws(SessionProblem) -> String {
        let secret = Sessions.secret()
        let isKept = state.withLock { $0.addLink(secret.digest, person, key, nowMs) }
        guard isKept else { throw .busy }
        return secret.text
    }

    /// Begins a session with a link's secret, which is used up by this.
    ///
    /// - Returns: the session's own secret, for the cookie, and the session.
    /// - Throws: ``SessionProblem``: `unknownLink` (wrong, used or too old), `busy`.
    package func begin(
        link: String, nowMs: UInt64
    ) throws(SessionProblem) -> (secret: String, session: Session) {
        let digest = Sessions.digest(link)
        let secret = Sessions.secret()
        var random = SystemRandomNumberGenerator()
        let guardToken = "\(Identifier(using: &random))"
        let result = state.withLock {
            $0.begin(link: digest, as: secret.digest, guardToken: guardToken, nowMs)
        }
        return (secret.text, try result.get())
    }

    /// The session of a cookie; `nil` where there is none or it has ended.
    package func session(_ secret: String, nowMs: UInt64) -> Session? {
        let digest = Sessions.digest(secret)
        return state.withLock { $0.session(digest, nowMs) }
    }

    /// Resets a session's idle timeout; a mere lookup does not.
    package func use(_ session: Session, nowMs: UInt64) {
        state.withLock { $0.use(session.evidence, nowMs) }
    }

    /// Whether a cookie's session has ended because nobody used it.
    package func endedUnused(_ secret: String) -> Bool {
        let digest = Sessions.digest(secret)
        return state.withLock { $0.endedUnused(digest) }
    }

    /// Ends a session.
    package func end(_ session: Session) {
        state.withLock { _ = $0.sessions.removeValue(forKey: session.evidence) }
    }

    /// Sessions that have not ended, for metrics.
    package func count(nowMs: UInt64) -> Int {
        state.withLock { state in
            state.forget(nowMs)
            return state.sessions.values.count(where: { !state.isOver($0) })
        }
    }

    private static func secret() -> (text: String, digest: Digest) {
        var random = SystemRandomNumberGenerator()
        let bytes = Identifier(using: &random).bytes + Identifier(using: &random).bytes
        let text = Base64.encodeURL(bytes)
        return (text, digest(text))
    }

    /// Looked up by digest, so that the time of a look-up tells nothing about a secret.
    private static func digest(_ secret: String) -> Digest { .sha256(Array(secret.utf8)) }
}

/// One person's session in one browser.
package struct Session: Sendable, Hashable {
    package let person: Identifier
    /// The person's key that started the session, if any; revoking it ends the session.
    package let key: Digest?
    /// The CSRF token, sent with every request that changes something.
    package let guardToken: String
    /// The secret's digest, which identifies the session in attachments but grants no access.
    package let evidence: Digest
    /// When the session ends unless it is used again, in ms since 1970.
    package fileprivate(set) var endsMs: UInt64
    /// The absolute expiry, which use does not extend.
    fileprivate let lastMs: UInt64

    /// When the person logged in, in ms since 1970.
    package var beganMs: UInt64 { lastMs - Sessions.sessionLifetimeMs }
}

/// Why there is no session.
package enum SessionProblem: Error, Hashable, Sendable {
    /// The link is wrong, used or expired; the cases are deliberately not distinguished.
    case unknownLink
    case busy
}

/// The state of ``Sessions``, as a plain value that reads no clock and takes no lock.
struct SessionState {
    private struct Link {
        let person: Identifier
        let key: Digest?
        let endsMs: UInt64
    }

    let idleMs: UInt64
    private var links: [Digest: Link] = [:]
    /// Idle sessions are kept until their absolute expiry, to tell people why they were logged out.
    var sessions: [Digest: Session] = [:]
    /// The latest time seen, so that setting the clock back extends no lifetime.
    private var latestMs: UInt64 = 0

    init(idleMs: UInt64) { self.idleMs = idleMs }

    func isOver(_ session: Session) -> Bool { session.endsMs <= latestMs }

    /// Advances the time. After a large backward correction it ends all sessions and links, or none
    /// would expire until the clock caught up.
    private mutating func pass(_ nowMs: UInt64) {
        if latestMs > nowMs + Sessions.linkLifetimeMs {
            links = [:]
            sessions = [:]
            latestMs = 0
        }
        latestMs = max(latestMs, nowMs)
    }

    mutating func forget(_ nowMs: UInt64) {
        pass(nowMs)
        links = links.filter { $0.value.endsMs > latestMs }
        sessions = sessions.filter { $0.value.lastMs > latestMs }
    }

    mutating func addLink(
        _ digest: Digest, _ person: Identifier, _ key: Digest?, _ nowMs: UInt64
    ) -> Bool {
        forget(nowMs)
        let own = links.filter { $0.value.person == person }
        if own.count >= Sessions.linksPerPersonMax,
            let oldest = own.min(by: { $0.value.endsMs < $1.value.endsMs })
        {
            links[oldest.key] = nil
        }
        guard links.count < Sessions.linksMax else { return false }
        links[digest] = Link(
            person: person, key: key, endsMs: latestMs + Sessions.linkLifetimeMs)
        return true
    }

    mutating func begin(
        link: Digest, as digest: Digest, guardToken: String, _ nowMs: UInt64
    ) -> Result<Session, SessionProblem> {
        forget(nowMs)
        guard let found = links.removeValue(forKey: link) else { return .failure(.unknownLink) }
        let own = sessions.filter { $0.value.person == found.person }
        if own.count >= Sessions.sessionsPerPersonMax,
            let oldest = own.min(by: { $0.value.endsMs < $1.value.endsMs })
        {
            sessions[oldest.key] = nil
        }
        if sessions.count >= Sessions.sessionsMax {
            sessions = sessions.filter { !isOver($0.value) }
        }
        guard sessions.count < Sessions.sessionsMax else { return .failure(.busy) }
        let lastMs = latestMs + Sessions.sessionLifetimeMs
        let session = Session(
            person: found.person, key: found.key, guardToken: guardToken, evidence: digest,
            endsMs: min(latestMs + idleMs, lastMs), lastMs: lastMs)
        sessions[digest] = session
        return .success(session)
    }

    mutating func session(_ digest: Digest, _ nowMs: UInt64) -> Session? {
        pass(nowMs)
        guard let session = sessions[digest], !isOver(session) else { return nil }
        return session
    }

    mutating func use(_ digest: Digest, _ nowMs: UInt64) {
        guard let session = self.session(digest, nowMs) else { return }
        sessions[digest]?.endsMs = min(latestMs + idleMs, session.lastMs)
    }

    func endedUnused(_ digest: Digest) -> Bool {
        guard let session = sessions[digest] else { return false }
        return isOver(session) && session.lastMs > latestMs
    }
}

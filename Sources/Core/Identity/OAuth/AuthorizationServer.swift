package import LedgerCore
import Synchronization

/// What a person lets an application do.
package struct ApplicationGrant: Hashable, Sendable {
    package let person: Identifier
    package internal(set) var scope: TokenScope
    /// The scopes as the application wrote them, without what it did not get.
    package internal(set) var words: [String]
    /// What it is told of the person; `nil`: nothing.
    package let introduction: Introduction?
    /// The person's own key by which they let it in, and with which it is out; `nil` where it was
    /// none.
    package let admittedBy: Digest?
    /// As what its client was registered: one that was removed and came back is another.
    package let registration: String?
    /// Whether it goes on while the person is away, until they end it.
    package let isOffline: Bool
    /// The thumbprint of the key to which its tokens are bound; `nil`: whoever has them may use
    /// them.
    package var key: Digest?
    /// When the access token ends, in ms since 1970.
    package internal(set) var endsMs: UInt64 = 0

    /// What an ID token says of a person, beside their id.
    package struct Introduction: Hashable, Sendable {
        /// The application's own mark of its question.
        package let nonce: String?
        /// `Type/id` of the resource that says who they are.
        package let profile: String?

        package init(nonce: String?, profile: String?) {
            self.nonce = nonce
            self.profile = profile
        }
    }

    package init(
        person: Identifier, scope: TokenScope, words: [String], introduction: Introduction? = nil,
        admittedBy: Digest? = nil, key: Digest? = nil, registration: String? = nil,
        isOffline: Bool = false
    ) {
        self.person = person
        self.scope = scope
        self.words = words
        self.introduction = introduction
        self.admittedBy = admittedBy
        self.key = key
        self.registration = registration
        self.isOffline = isOffline
    }
}

/// What an application gets.
package struct IssuedTokens: Sendable {
    package let grant: ApplicationGrant
    package let access: String
    package let refresh: String?
}

/// Codes, access tokens and refresh tokens of applications (RFC 6749).
///
/// Kept in memory, under the digest of their secret, as ``Sessions`` are: a restart ends them. What
/// goes on while its person is away is in a ``GrantStore`` as well, before tokens go out. A grant
/// has one code, one access token and one refresh token at a time, each good for one use or until
/// it is replaced. Whoever presents one that is no longer right ends the whole grant: somebody has
/// a copy, and which of the two is the thief cannot be told.
package final class AuthorizationServer: Sendable {
    /// From the person's yes to the application's question for tokens.
    package static let codeLifetimeMs: UInt64 = 60_000
    /// As long as a stolen token is worth something.
    package static let accessLifetimeMs: UInt64 = 900_000
    /// The same for what asks anew whenever it needs one: the five minutes that SMART recommends.
    package static let serviceLifetimeMs: UInt64 = 300_000
    /// The hard end of a grant, refreshed or not: a working day.
    package static let grantLifetimeMs: UInt64 = Sessions.sessionLifetimeMs
    /// What goes on while its person is away ends when it was not used for so long: 90 days.
    package static let unusedLifetimeMs: UInt64 = 90 * 86_400_000
    /// Grants at once, at some 500 bytes each.
    package static let grantsMax = 16_384
    /// The same of those that go on while their people are away.
    package static let lastingMax = 16_384
    /// Of one person; the one that was not used for longest gives way.
    package static let lastingPerPersonMax = 32
    /// Grants of one person to one application; the oldest gives way.
    package static let grantsPerClientMax = 64

    private let state = Mutex(AuthorizationState())
    private let store: (any GrantStore)?
    /// Held by whoever changes a grant, until the store has it: what is there is then what counts.
    /// Tokens are looked at meanwhile.
    private let turn = Mutex(())

    /// None at first.
    ///
    /// - Parameter store: without one, a restart ends all.
    package init(store: (any GrantStore)? = nil) { self.store = store }

    /// Takes up what outlasted a restart, before anybody asks for it. One that is not as it was
    /// written is left alone.
    package func open() throws {
        let kept = try store?.all().compactMapValues { KeptGrant(json: $0)?.entry } ?? [:]
        state.withLock { state in
            for (name, entry) in kept { state.put(entry, as: name) }
        }
    }

    /// A code for an application that a person lets in.
    ///
    /// - Parameters:
    ///   - challenge: of its verifier (RFC 7636).
    ///   - redirect: where the code is sent.
    /// - Throws: ``OAuthError``: `busy`.
    package func authorize(
        _ grant: ApplicationGrant, challenge: String, redirect: String, isRefreshable: Bool,
        nowMs: UInt64
    ) throws(OAuthError) -> String {
        let secret = GrantSecret()
        let entry = AuthorizationState.Entry(
            grant: grant,
            code: AuthorizationState.Code(
                digest: secret.digest, challenge: challenge, redirect: redirect,
                endsMs: nowMs + AuthorizationServer.codeLifetimeMs),
            isRefreshable: isRefreshable || grant.isOffline,
            accessMs: AuthorizationServer.accessLifetimeMs, sinceMs: nowMs,
            hardEndMs: nowMs + AuthorizationServer.grantLifetimeMs)
        let isKept = state.withLock { $0.add(entry, as: secret.name, nowMs) }
        guard isKept else { throw AuthorizationServer.busy }
        return secret.text
    }

    /// Tokens for a code.
    ///
    /// - Throws: ``OAuthError``: `invalidGrant`; the code is then of no use to anybody. `busy`:
    ///   they cannot be written down, and the code is as good as before.
    package func exchange(
        code: String, verifier: String, redirect: String, client: String, key: Digest?,
        nowMs: UInt64
    ) throws(OAuthError) -> IssuedTokens {
        try renew(code, client, nowMs, or: AuthorizationServer.uselessCode) { entry, secret, now in
            guard let code = entry.code, code.digest == secret.digest, code.endsMs > now,
                code.redirect == redirect, code.challenge == PKCE.challenge(verifier)
            else { return false }
            entry.grant.key = key
            return true
        }
    }

    /// New tokens for a refresh token, which is used up by this.
    ///
    /// - Parameters:
    ///   - key: to which they are bound.
    ///   - isProven: whether the application proved who it is: then it may come with another key
    ///     than before (RFC 9449 section 5), as after a restart of its own.
    ///   - scope: limits the new access token; the refresh token keeps the whole grant (RFC 6749
    ///     section 6). `nil`: all that was granted.
    ///   - isSearch: whether the node supports the search filter of a scope.
    /// - Throws: ``OAuthError``: `invalidGrant`; the whole grant has then ended. `busy`: the new
    ///   ones cannot be written down. `invalidScope`: `scope` exceeds the grant. After these two,
    ///   the old tokens are still valid.
    package func refresh(
        _ token: String, client: String, key: Digest?, isProven: Bool = false, scope: String? = nil,
        isSearch: (_ type: String, _ query: String) -> Bool = { _, _ in false }, nowMs: UInt64
    ) throws(OAuthError) -> IssuedTokens {
        func isValid(_ secret: GrantSecret, for entry: AuthorizationState.Entry) -> Bool {
            entry.refresh == secret.digest && entry.grant.scope.client == client
                && (entry.grant.key == key || isProven && key != nil)
        }
        var narrowed: NarrowedScope?
        if let scope, let secret = GrantSecret(token),
            let entry = state.withLock({ $0.entry(secret.name) })
        {
            narrowed = NarrowedScope(scope, of: entry.grant, isSearch: isSearch)
            // A reused token goes on to `renew`, which revokes the grant.
            if narrowed == nil, isValid(secret, for: entry) {
                throw OAuthError(.invalidScope, "scope must be a subset of the granted scopes")
            }
        }
        return try renew(token, client, nowMs, or: AuthorizationServer.uselessRefresh) {
            entry, secret, _ in
            guard isValid(secret, for: entry), scope == nil || narrowed != nil else { return false }
            entry.narrowed = narrowed
            entry.grant.key = key
            return true
        }
    }

    /// New tokens for a code or refresh token that passes `check`, which is given its grant and the
    /// time.
    private func renew(
        _ text: String, _ client: String, _ nowMs: UInt64, or refusal: OAuthError,
        _ check: (inout AuthorizationState.Entry, GrantSecret, UInt64) -> Bool
    ) throws(OAuthError) -> IssuedTokens {
        guard let secret = GrantSecret(text) else { throw refusal }
        let (issued, isWritten) = turn.withLock { _ -> (IssuedTokens?, Bool) in
            let before = state.withLock { $0.entry(secret.name) }
            let issued = state.withLock { state in
                state.renew(secret, client, nowMs) { check(&$0, secret, $1) }
            }
            if write(secret.name, before: before) {
                if before?.code != nil, let issued { makeRoom(beside: issued.grant) }
                return (issued, true)
            }
            // A full disk ends nothing.
            if issued != nil { state.withLock { $0.put(before, as: secret.name) } }
            return (nil, false)
        }
        guard isWritten else { throw AuthorizationServer.unwritten }
        guard let issued else { throw refusal }
        return issued
    }

    /// Has the store know what a grant is now; gives whether it does.
    private func write(_ name: Identifier, before: AuthorizationState.Entry?) -> Bool {
        let entry = state.withLock { $0.entry(name) }
        guard let store, entry?.isKept ?? false || before?.isKept ?? false else { return true }
        do {
            if let entry {
                try store.keep(try KeptGrant(entry).json(), as: name)
            } else {
                try store.remove(name)
            }
            return true
        } catch { return false }
    }

    /// Ends what is too much of one person's.
    private func makeRoom(beside grant: ApplicationGrant) {
        guard grant.isOffline else { return }
        for one in lasting(of: grant.person).dropFirst(AuthorizationServer.lastingPerPersonMax) {
            // One that stays in the store gives way the next time.
            _ = forget(one.name)
        }
    }

    /// Ends a grant, in the store first: one that stays there would come back. Gives whether it is
    /// ended.
    private func forget(_ name: Identifier) -> Bool {
        let isKept = state.withLock { $0.entry(name)?.isKept ?? false }
        do {
            if isKept { try store?.remove(name) }
        } catch { return false }
        state.withLock { $0.put(nil, as: name) }
        return true
    }

    /// The application that has a refresh token, or had it before the next one.
    ///
    /// - Throws: ``OAuthError``: `invalidGrant`.
    package func client(ofRefresh token: String) throws(OAuthError) -> String {
        let client = GrantSecret(token).flatMap { secret in
            state.withLock { $0.client(secret) }
        }
        guard let client else { throw AuthorizationServer.uselessRefresh }
        return client
    }

    /// A token for an application that acts by itself.
    ///
    /// - Throws: ``OAuthError``: `busy`.
    package func issue(
        _ grant: ApplicationGrant, nowMs: UInt64
    ) throws(OAuthError) -> IssuedTokens {
        let name = GrantSecret().name
        let entry = AuthorizationState.Entry(
            grant: grant, code: nil, isRefreshable: false,
            accessMs: AuthorizationServer.serviceLifetimeMs, sinceMs: nowMs,
            hardEndMs: nowMs + AuthorizationServer.serviceLifetimeMs)
        let issued = state.withLock { state in
            state.add(entry, as: name, nowMs) ? state.issue(entry, as: name) : nil
        }
        guard let issued else { throw AuthorizationServer.busy }
        return issued
    }

    /// What an access token permits; `nil` where it is unknown or has ended.
    package func grant(ofAccess token: String, nowMs: UInt64) -> ApplicationGrant? {
        guard let secret = GrantSecret(token) else { return nil }
        return state.withLock { $0.grant(secret, nowMs) }
    }

    /// Ends the grant of an access or refresh token, where it is this client's.
    ///
    /// - Throws: ``OAuthError``: `busy` where it cannot be ended for good, and goes on.
    package func end(_ token: String, client: String) throws(OAuthError) {
        guard let secret = GrantSecret(token) else { return }
        let isDone = turn.withLock { _ in
            let isIts = state.withLock { $0.entry(secret.name)?.has(secret, of: client) ?? false }
            return !isIts || forget(secret.name)
        }
        guard isDone else { throw AuthorizationServer.unwritten }
    }

    /// Ends a grant that went on while its person was away.
    ///
    /// - Throws: ``OAuthError``: `busy` where it cannot be ended for good, and goes on.
    package func end(_ name: Identifier) throws(OAuthError) {
        guard turn.withLock({ _ in forget(name) }) else { throw AuthorizationServer.unwritten }
    }

    /// Grants that go on while their people are away, the one that was used last first.
    ///
    /// - Parameter person: whose; `nil`: everybody's.
    package func lasting(of person: Identifier? = nil) -> [LastingGrant] {
        state.withLock { $0.lasting(of: person) }.sorted { $0.endsMs > $1.endsMs }
    }

    private static let busy = OAuthError(.busy, "too many active grants; try again later")
    private static let unwritten = OAuthError(
        .busy, "the node cannot store the grant; try again later")
    private static let uselessCode = OAuthError(
        .invalidGrant,
        "the code is unknown, used or expired, or for another client, redirect_uri or "
            + "code_verifier")
    private static let uselessRefresh = OAuthError(
        .invalidGrant,
        "the refresh token is unknown, used or expired, or for another client or key")
}

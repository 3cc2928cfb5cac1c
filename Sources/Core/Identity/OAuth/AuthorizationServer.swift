import CivilTime
package import LedgerCore
import Synchronization

/// What a person lets an application do.
package struct ApplicationGrant: Hashable, Sendable {
    package let person: Identifier
    package internal(set) var scope: TokenScope
    /// The scopes as the application wrote them, without what it did not get.
    package internal(set) var words: [String]
    /// The ID token's contents; `nil` if none is issued.
    package let introduction: Introduction?
    /// The person's key that authorized the grant, if any; revoking it ends the grant.
    package let admittedBy: Digest?
    /// The client's registration id, which differs if the client is removed and added again.
    package let registration: String?
    /// Whether the grant has offline access, which lasts until the person ends it.
    package let isOffline: Bool
    /// The thumbprint of the DPoP key that its tokens are bound to; `nil` for bearer tokens.
    package var key: Digest?
    /// The FHIR id of the launch's Encounter.
    package let encounter: String?
    /// When the access token ends, in ms since 1970.
    package internal(set) var endsMs: UInt64 = 0

    /// What an ID token says of a person, beside their id.
    package struct Introduction: Hashable, Sendable {
        /// The `nonce` of the application's request.
        package let nonce: String?
        /// `Type/id` of the `fhirUser` resource.
        package let profile: String?
        /// When the person logged in, in ms since 1970.
        package let loggedInMs: UInt64?

        package init(nonce: String?, profile: String?, loggedInMs: UInt64? = nil) {
            self.loggedInMs = loggedInMs
            self.nonce = nonce
            self.profile = profile
        }
    }

    package init(
        person: Identifier, scope: TokenScope, words: [String], introduction: Introduction? = nil,
        admittedBy: Digest? = nil, key: Digest? = nil, registration: String? = nil,
        isOffline: Bool = false, encounter: String? = nil
    ) {
        self.person = person
        self.scope = scope
        self.words = words
        self.introduction = introduction
        self.admittedBy = admittedBy
        self.key = key
        self.registration = registration
        self.isOffline = isOffline
        self.encounter = encounter
    }
}

/// What an application gets.
package struct IssuedTokens: Sendable {
    package let grant: ApplicationGrant
    package let access: String
    package let refresh: String?
}

/// Authorization codes, access tokens and refresh tokens of applications (RFC 6749).
///
/// They are kept in memory by digest, like ``Sessions``, so a restart ends them. Offline grants are
/// also saved in a ``GrantStore`` before their tokens are issued. Presenting a stale code or
/// refresh token ends the whole grant, because it was copied and the thief cannot be told from the
/// client. Only a refresh may be repeated, briefly and while its answer is unused.
package final class AuthorizationServer: Sendable {
    /// The lifetime of an authorization code.
    package static let codeLifetimeMs = Duration.minutes(1).ms
    /// The lifetime of an access token, which limits the use of a stolen one.
    package static let accessLifetimeMs: UInt64 = 900_000
    /// The lifetime of a backend service's token: the five minutes that SMART recommends.
    package static let serviceLifetimeMs: UInt64 = 300_000
    /// How long a refresh can be repeated: longer than clients wait for an answer.
    package static let retryMs = Duration.minutes(5).ms
    /// The most tokens of each kind that stay valid after a refresh.
    static let earlierTokensMax = 4
    /// The hard end of a grant, refreshed or not: a working day.
    package static let grantLifetimeMs: UInt64 = Sessions.sessionLifetimeMs
    /// An offline grant expires after 90 days without use.
    package static let unusedLifetimeMs = Duration.days(90).ms
    /// Grants at once, at some 500 bytes each.
    package static let grantsMax = 16_384
    /// The most offline grants.
    package static let lastingMax = 16_384
    /// The most offline grants per person; the least recently used is evicted.
    package static let lastingPerPersonMax = 32
    /// Grants of one person to one application; the oldest gives way.
    package static let grantsPerClientMax = 64

    private let state = Mutex(AuthorizationState())
    private let store: (any GrantStore)?
    /// Serialises grant changes until the store has them, without blocking token lookups.
    private let turn = Mutex(())

    /// Creates a server without grants.
    ///
    /// - Parameter store: without one, a restart ends all grants.
    package init(store: (any GrantStore)? = nil) { self.store = store }

    /// Loads the stored offline grants, skipping malformed ones. Call it before serving requests.
    package func open() throws {
        let kept = try store?.all().compactMapValues { KeptGrant(json: $0)?.entry } ?? [:]
        state.withLock { state in
            for (name, entry) in kept { state.put(entry, as: name) }
        }
    }

    /// Issues an authorization code for a grant.
    ///
    /// - Parameters:
    ///   - challenge: the PKCE code challenge (RFC 7636).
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

    /// Exchanges a code for tokens.
    ///
    /// - Throws: ``OAuthError``: `invalidGrant`, which invalidates the code. `busy` if the grant
    ///   cannot be stored; the code stays valid.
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

    /// Exchanges a refresh token for new tokens. Earlier access tokens stay valid until they
    /// expire.
    ///
    /// - Parameters:
    ///   - key: the DPoP key that the tokens are bound to.
    ///   - isProven: whether the client authenticated, which lets it change its key (RFC 9449
    ///     section 5), as after a restart.
    ///   - scope: limits the new access token; the refresh token keeps the whole grant (RFC 6749
    ///     section 6). `nil`: all that was granted.
    ///   - isSearch: whether the node supports the search filter of a scope.
    /// - Throws: ``OAuthError``: `invalidGrant`, which ends the whole grant. `busy`: the grant
    ///   cannot be stored. `invalidScope`: `scope` exceeds the grant. After these two, the old
    ///   tokens are still valid.
    package func refresh(
        _ token: String, client: String, key: Digest?, isProven: Bool = false, scope: String? = nil,
        isSearch: (_ type: String, _ query: String) -> Bool = { _, _ in false }, nowMs: UInt64
    ) throws(OAuthError) -> IssuedTokens {
        func isValid(_ secret: GrantSecret, for entry: AuthorizationState.Entry, at now: UInt64)
            -> Bool
        {
            entry.takes(refresh: secret.digest, now) && entry.grant.scope.client == client
                && (entry.grant.key == key || isProven && key != nil)
        }
        var narrowed: NarrowedScope?
        if let scope, let secret = GrantSecret(token),
            let entry = state.withLock({ $0.entry(secret.name) })
        {
            narrowed = NarrowedScope(scope, of: entry.grant, isSearch: isSearch)
            // A reused token goes on to `renew`, which revokes the grant.
            if narrowed == nil, isValid(secret, for: entry, at: nowMs) {
                throw OAuthError(.invalidScope, "scope must be a subset of the granted scopes")
            }
        }
        return try renew(token, client, nowMs, or: AuthorizationServer.uselessRefresh) {
            entry, secret, now in
            guard isValid(secret, for: entry, at: now), scope == nil || narrowed != nil else {
                return false
            }
            entry.rotate(secret.digest, now)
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
            // Roll back, so that a full disk does not end the grant.
            if issued != nil { state.withLock { $0.put(before, as: secret.name) } }
            return (nil, false)
        }
        guard isWritten else { throw AuthorizationServer.unwritten }
        guard let issued else { throw refusal }
        return issued
    }

    /// Saves or removes an offline grant in the store; returns `false` on failure.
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

    /// Evicts the person's offline grants beyond `lastingPerPersonMax`.
    private func makeRoom(beside grant: ApplicationGrant) {
        guard grant.isOffline else { return }
        for one in lasting(of: grant.person).dropFirst(AuthorizationServer.lastingPerPersonMax) {
            // If removal fails, the next call tries again.
            _ = forget(one.name)
        }
    }

    /// Ends a grant, in the store first so that a restart cannot revive it; `false` on failure.
    private func forget(_ name: Identifier) -> Bool {
        let isKept = state.withLock { $0.entry(name)?.isKept ?? false }
        do {
            if isKept { try store?.remove(name) }
        } catch { return false }
        state.withLock { $0.put(nil, as: name) }
        return true
    }

    /// The client that a current or earlier refresh token was issued to.
    ///
    /// - Throws: ``OAuthError``: `invalidGrant`.
    package func client(ofRefresh token: String) throws(OAuthError) -> String {
        let client = GrantSecret(token).flatMap { secret in
            state.withLock { $0.client(secret) }
        }
        guard let client else { throw AuthorizationServer.uselessRefresh }
        return client
    }

    /// Issues an access token to a backend service.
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

    /// Revokes the grant of an access or refresh token, if it is this client's.
    ///
    /// - Throws: ``OAuthError``: `busy` if the store fails; the grant then stays valid.
    package func end(_ token: String, client: String) throws(OAuthError) {
        guard let secret = GrantSecret(token) else { return }
        let isDone = turn.withLock { _ in
            let isIts = state.withLock { $0.entry(secret.name)?.has(secret, of: client) ?? false }
            return !isIts || forget(secret.name)
        }
        guard isDone else { throw AuthorizationServer.unwritten }
    }

    /// Revokes an offline grant.
    ///
    /// - Throws: ``OAuthError``: `busy` if the store fails; the grant then stays valid.
    package func end(_ name: Identifier) throws(OAuthError) {
        guard turn.withLock({ _ in forget(name) }) else { throw AuthorizationServer.unwritten }
    }

    /// The offline grants, most recently used first.
    ///
    /// - Parameter person: limits them to one person; `nil` for all.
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

import LedgerCore

/// The state of ``AuthorizationServer``, as a plain value that reads no clock and takes no lock.
struct AuthorizationState {
    struct Entry {
        var grant: ApplicationGrant
        /// Until it is exchanged.
        var code: Code?
        let isRefreshable: Bool
        let accessMs: UInt64
        let sinceMs: UInt64
        /// Extended on each refresh of an offline grant.
        var hardEndMs: UInt64
        var access: Digest?
        var refresh: Digest?
        /// Limits the current access token. Not stored: access tokens end with a restart.
        var narrowed: NarrowedScope?
        /// Access tokens from before a refresh, with what they permit. Not stored either.
        var earlier: [(digest: Digest, grant: ApplicationGrant)] = []
        /// The last refresh token, until the client shows that it got the answer to it.
        var retry: Retry?
        /// The refresh tokens of earlier answers to the same request. The client may hold any.
        var siblings: [Digest] = []

        /// Whether a refresh token is current, or repeats a request whose answer may be lost.
        func takes(refresh digest: Digest, _ nowMs: UInt64) -> Bool {
            refresh == digest || siblings.contains(digest)
                || retry.map { $0.digest == digest && nowMs < $0.endsMs } == true
        }

        /// Prepares for the new tokens that a refresh token is exchanged for.
        mutating func rotate(_ digest: Digest, _ nowMs: UInt64) {
            let kept = AuthorizationServer.earlierTokensMax
            if let access { earlier.append((access, accessGrant)) }
            earlier = earlier.filter { $0.grant.endsMs > nowMs }.suffix(kept)
            if retry?.digest == digest {
                siblings = (siblings + [refresh].compactMap(\.self)).suffix(kept)
            } else {
                siblings = []
                retry = Retry(digest: digest, endsMs: nowMs + AuthorizationServer.retryMs)
            }
        }

        /// What the current access token permits.
        var accessGrant: ApplicationGrant {
            guard let narrowed else { return grant }
            var grant = grant
            grant.scope = narrowed.scope
            grant.words = narrowed.words
            return grant
        }

        /// Whether it outlasts a restart.
        var isKept: Bool { grant.isOffline && code == nil }

        /// When the whole entry expires.
        var endsMs: UInt64 {
            if let code { return code.endsMs }
            return refresh == nil ? grant.endsMs : hardEndMs
        }

        /// Whether a token is of this grant, and its client's.
        func has(_ secret: GrantSecret, of client: String) -> Bool {
            let all: [Digest?] = [access, refresh, retry?.digest]
            return grant.scope.client == client
                && (all.compactMap(\.self) + siblings + earlier.map(\.digest)).contains(
                    secret.digest)
        }
    }

    struct Retry {
        let digest: Digest
        let endsMs: UInt64
    }

    struct Code {
        let digest: Digest
        let challenge: String
        let redirect: String
        let endsMs: UInt64
    }

    private var entries: [Identifier: Entry] = [:]
    /// The latest time seen, so that setting the clock back extends no lifetime.
    private var latestMs: UInt64 = 0

    /// Advances the time. After a large backward correction it drops what a restart would, or no
    /// code would be valid until the clock caught up.
    private mutating func pass(_ nowMs: UInt64) {
        if latestMs > nowMs + AuthorizationServer.accessLifetimeMs {
            entries = entries.filter { $0.value.isKept }
            for name in Array(entries.keys) {
                entries[name]?.grant.endsMs = 0
                entries[name]?.earlier = []
                entries[name]?.retry = nil
            }
            latestMs = 0
        }
        latestMs = max(latestMs, nowMs)
    }

    /// Adds a grant; returns `false` if there is no room. Offline grants have their own limit.
    mutating func add(_ entry: Entry, as name: Identifier, _ nowMs: UInt64) -> Bool {
        pass(nowMs)
        entries = entries.filter { $0.value.isKept || $0.value.endsMs > latestMs }
        let own = entries.filter {
            !$0.value.isKept && $0.value.grant.person == entry.grant.person
                && $0.value.grant.scope.client == entry.grant.scope.client
        }
        if own.count >= AuthorizationServer.grantsPerClientMax,
            let oldest = own.min(by: { $0.value.hardEndMs < $1.value.hardEndMs })
        {
            entries[oldest.key] = nil
        }
        let kept = entries.count { $0.value.isKept }
        guard entries.count - kept < AuthorizationServer.grantsMax,
            !entry.grant.isOffline || kept < AuthorizationServer.lastingMax
        else { return false }
        entries[name] = entry
        return true
    }

    /// Issues new tokens for a code or refresh token that passes `check`, which is given the time.
    /// A failed check ends the grant.
    mutating func renew(
        _ secret: GrantSecret, _ client: String, _ nowMs: UInt64,
        _ check: (inout Entry, UInt64) -> Bool
    ) -> IssuedTokens? {
        pass(nowMs)
        guard var entry = entries.removeValue(forKey: secret.name), entry.endsMs > latestMs,
            entry.grant.scope.client == client, check(&entry, latestMs)
        else { return nil }
        entry.code = nil
        return issue(entry, as: secret.name)
    }

    /// Gives a grant fresh tokens, in place of those it had.
    mutating func issue(_ entry: Entry, as name: Identifier) -> IssuedTokens {
        var entry = entry
        let access = GrantSecret(of: name)
        let refresh = entry.isRefreshable ? GrantSecret(of: name) : nil
        if entry.grant.isOffline {
            entry.hardEndMs = latestMs + AuthorizationServer.unusedLifetimeMs
        }
        entry.grant.endsMs = min(latestMs + entry.accessMs, entry.hardEndMs)
        entry.access = access.digest
        entry.refresh = refresh?.digest
        entries[name] = entry
        return IssuedTokens(grant: entry.accessGrant, access: access.text, refresh: refresh?.text)
    }

    mutating func grant(_ secret: GrantSecret, _ nowMs: UInt64) -> ApplicationGrant? {
        pass(nowMs)
        guard let entry = entries[secret.name] else { return nil }
        let digest = secret.digest
        guard entry.access == digest else {
            return entry.earlier.first { $0.digest == digest && $0.grant.endsMs > latestMs }?.grant
        }
        guard entry.grant.endsMs > latestMs else { return nil }
        if entry.retry != nil { entries[secret.name]?.retry = nil }
        return entry.accessGrant
    }

    /// The grant's client, without checking the secret.
    func client(_ secret: GrantSecret) -> String? { entries[secret.name]?.grant.scope.client }

    func entry(_ name: Identifier) -> Entry? { entries[name] }

    /// Sets a grant; `nil` removes it.
    mutating func put(_ entry: Entry?, as name: Identifier) { entries[name] = entry }

    /// Grants that outlast a restart, of one person or of all.
    func lasting(of person: Identifier?) -> [LastingGrant] {
        entries.compactMap { name, entry in
            guard entry.isKept, person == nil || entry.grant.person == person else { return nil }
            return LastingGrant(
                name: name, grant: entry.grant, sinceMs: entry.sinceMs, endsMs: entry.hardEndMs)
        }
    }
}

/// A code or token: 16 random bytes that name its grant and 32 that nobody can guess, in base64url.
struct GrantSecret {
    let name: Identifier
    let text: String
    /// The digest that is stored instead of the secret.
    var digest: Digest { .sha256(Array(text.utf8)) }

    /// Generates a secret for the grant `name`, or for a new grant.
    init(of name: Identifier? = nil) {
        var random = SystemRandomNumberGenerator()
        self.name = name ?? Identifier(using: &random)
        text = Base64.encodeURL(
            self.name.bytes + Identifier(using: &random).bytes + Identifier(using: &random).bytes)
    }

    /// Parses a secret; `nil` if it is malformed.
    init?(_ text: String) {
        guard text.utf8.count == 64, let bytes = Base64.decodeURL(text),
            let name = Identifier(bytes.prefix(Identifier.size))
        else { return nil }
        self.name = name
        self.text = text
    }
}

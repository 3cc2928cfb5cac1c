import FoundationEssentials
package import LedgerCore

/// Durable storage for offline grants, by name.
package protocol GrantStore: Sendable {
    /// All stored grants.
    func all() throws -> [Identifier: [UInt8]]
    /// Durably stores a grant, replacing any earlier version.
    func keep(_ grant: [UInt8], as name: Identifier) throws
    /// Forgets one; where there is none, nothing happens.
    func remove(_ name: Identifier) throws
}

/// An offline grant, as shown to its person.
package struct LastingGrant: Sendable {
    /// The grant's id, which is not a secret.
    package let name: Identifier
    package let grant: ApplicationGrant
    /// When the person permitted it, in ms since 1970.
    package let sinceMs: UInt64
    /// When it ends if it is not used until then.
    package let endsMs: UInt64

    /// When it was used last.
    package var usedMs: UInt64 { endsMs - min(endsMs, AuthorizationServer.unusedLifetimeMs) }
}

/// The stored form of a grant, with only the digests of its secrets.
struct KeptGrant: Codable {
    private let person: String
    private let client: String
    private let registration: String?
    private let patient, encounter: String?
    private let grants: [TokenScope.Grant]
    private let words: [String]
    private let isIntroduced: Bool
    private let profile: String?
    private let admittedBy: String?
    private let key: String?
    private let sinceMs: UInt64
    private let endsMs: UInt64
    private let access: String?
    private let refresh: String?
    private let retry: String?
    private let retryEndsMs: UInt64?
    private let siblings: [String]?

    init(_ entry: AuthorizationState.Entry) {
        let grant = entry.grant
        person = "\(grant.person)"
        client = grant.scope.client
        registration = grant.registration
        patient = grant.scope.patient
        encounter = grant.encounter
        grants = grant.scope.grants
        words = grant.words
        isIntroduced = grant.introduction != nil
        profile = grant.introduction?.profile
        admittedBy = grant.admittedBy.map { "\($0)" }
        key = grant.key.map { "\($0)" }
        sinceMs = entry.sinceMs
        endsMs = entry.hardEndMs
        access = entry.access.map { "\($0)" }
        refresh = entry.refresh.map { "\($0)" }
        retry = entry.retry.map { "\($0.digest)" }
        retryEndsMs = entry.retry?.endsMs
        siblings = entry.siblings.map { "\($0)" }
    }

    /// Decodes a grant; `nil` if it is malformed.
    init?(json: [UInt8]) {
        guard let kept = try? JSONDecoder().decode(KeptGrant.self, from: Data(json)) else {
            return nil
        }
        self = kept
    }

    func json() throws -> [UInt8] { [UInt8](try JSONEncoder().encode(self)) }

    /// The restored entry. Its access token is invalid after a restart, but can still be used to
    /// revoke the grant.
    var entry: AuthorizationState.Entry? {
        guard let person = Identifier(hex: person) else { return nil }
        return AuthorizationState.Entry(
            grant: ApplicationGrant(
                person: person,
                scope: TokenScope(client: client, grants: grants, patient: patient), words: words,
                introduction: isIntroduced
                    ? ApplicationGrant.Introduction(nonce: nil, profile: profile) : nil,
                admittedBy: admittedBy.flatMap { Digest(hex: $0) },
                key: key.flatMap { Digest(hex: $0) }, registration: registration, isOffline: true,
                encounter: encounter),
            code: nil, isRefreshable: true, accessMs: AuthorizationServer.accessLifetimeMs,
            sinceMs: sinceMs, hardEndMs: endsMs, access: access.flatMap { Digest(hex: $0) },
            refresh: refresh.flatMap { Digest(hex: $0) },
            retry: retry.flatMap { Digest(hex: $0) }.map {
                AuthorizationState.Retry(digest: $0, endsMs: retryEndsMs ?? 0)
            }, siblings: (siblings ?? []).compactMap { Digest(hex: $0) })
    }
}

package import LedgerCore

/// How strongly a request is tied to the person in whose name it is made.
package enum Tier: UInt8, Sendable, Comparable, CaseIterable {
    /// A bearer token: whoever holds it may use it. Reads, and clinical writes by member policy.
    case bearer = 0
    /// A token bound to a key, or a session key that the member holds.
    case bound = 1
    /// The person's own key signed this request. Consent, erasure and votes demand it.
    case ownKey = 2

    package static func < (left: Tier, right: Tier) -> Bool { left.rawValue < right.rawValue }
}

/// Who makes a request, once identity has been established.
///
/// This target proves keys and tokens; which person a key belongs to, and which roles that person
/// holds, stands on the ledger and is filled in by whoever reads it. A `Caller` grants nothing by
/// itself: the decision function reads it.
package struct Caller: Hashable, Sendable {
    /// The human.
    package let person: Identifier
    /// The member at which the roles are held.
    package let member: Identifier
    /// Held roles, sorted by raw value and without repeats: equal callers have equal bytes.
    package let roles: [Role]
    /// How the request was authenticated.
    package let tier: Tier
    /// The signing key; for a session or a person's token, the key that started it.
    package let key: Digest?
    /// The digest of the token (tiers 0 and 1) or signature base (tier 2). Audit events and
    /// attachments store it, so that an action can later be matched to its credential.
    package let evidence: Digest
    /// The credential's scope; `nil` is unrestricted.
    package var scope: TokenScope?

    package init(
        person: Identifier, member: Identifier, roles: Set<Role>, tier: Tier, key: Digest?,
        evidence: Digest
    ) {
        self.person = person
        self.member = member
        self.roles = roles.sorted()
        self.tier = tier
        self.key = key
        self.evidence = evidence
    }

    /// The id that quotas are charged to at a node of `home`. Another member's people share one
    /// quota, because it can enrol any number.
    package func tenant(at home: Identifier) -> Identifier { member == home ? person : member }

    /// Whether the caller holds `role`.
    package func holds(_ role: Role) -> Bool { roles.contains(role) }
}

package import Contracts
package import LedgerCore

/// People, roles and keys as the ledger has them.
package struct PeopleDirectory: Sendable {
    package let state: LedgerState

    package init(state: LedgerState, clock: @escaping @Sendable () -> UInt64 = { 0 }) {
        self.state = state
        self.clock = clock
    }

    /// Milliseconds since 1970; the default of 0 excludes keys that have a start time.
    package var clock: @Sendable () -> UInt64 = { 0 }

    /// One person with keys.
    package struct Person: Sendable {
        package let id: Identifier
        package let member: Identifier
        package let roles: [String]
        /// The built-in roles, including those implied by custom roles; a node acts on no others.
        package let knownRoles: Set<Role>
        /// The currently valid attributes, with who vouches for them.
        package let vouched: [VouchedAttribute]
        package let keys: [Key]
        /// The ledger entry, including the person's key recovery plan.
        package let entry: WirePersonState

        /// `name=value`.
        package var attributes: [String] { vouched.map(\.text) }

        /// Custom roles as attributes, since access rules know only the built-in roles.
        package var ownRoles: [Attribute] {
            roles.filter { Role(rawValue: $0) == nil }.compactMap(Attribute.init(ownRole:))
        }

        /// The attributes for which a member vouches.
        package func attributes(by member: Identifier) -> [String] {
            vouched.filter { $0.member == member }.map(\.text)
        }

        /// Whether a session or token may continue. One begun with a key ends with that key; one
        /// begun without, as by single sign-on, ends with the last role.
        package func canAct(atMs nowMs: UInt64, by key: Digest?) -> Bool {
            guard let key else { return !knownRoles.isEmpty }
            return keys.contains { $0.id == key && !$0.revoked && $0.fromMs <= nowMs }
        }

        /// One of the person's keys.
        package struct Key: Sendable {
            package let id: Digest
            package let scheme: StampScheme
            let bytes: [UInt8]
            package let revoked: Bool
            /// When it becomes valid, in ms since 1970; 0 if it had no delay.
            package let fromMs: UInt64

            /// The key as others' software names it: `did:key`.
            package var did: String? { DIDKey.text(scheme, bytes) }
        }
    }

    /// One person, `nil` where the ledger knows none.
    package func person(_ id: Identifier) throws -> Person? {
        try state.people.person(id) { try read(id) }
    }

    /// A counter that changes whenever anybody's roles or keys do.
    package var changes: Int { state.people.changes }

    private func read(_ id: Identifier) throws -> Person? {
        guard let found = try state.person(id), let member = Identifier(found.member) else {
            return nil
        }
        let keys = try found.keys.compactMap { bytes -> Person.Key? in
            guard let key = Digest(bytes), let entry = try state.keyState(key),
                let scheme = StampScheme(rawValue: entry.key.scheme.rawValue)
            else { return nil }
            return Person.Key(
                id: key, scheme: scheme, bytes: [UInt8](entry.key.bytes), revoked: entry.revoked,
                fromMs: entry.fromMs)
        }
        return Person(
            id: id, member: member, roles: found.roles,
            knownRoles: try state.roles(of: found),
            vouched: found.attributes(under: try state.authorities()), keys: keys,
            entry: found)
    }

    /// `Person.canAct` at the current time, for long-running responses.
    package func canAct(_ id: Identifier, by key: Digest?) throws -> Bool {
        try person(id)?.canAct(atMs: clock(), by: key) ?? false
    }

    /// Everyone, by id.
    package func all() throws -> [Person] {
        try state.ids(prefix: "p").compactMap(person)
    }

    /// All members' staff plus `others`, by id, without scanning the millions of patients.
    package func staff(and others: Set<Identifier>) throws -> [Person] {
        try ids(.staff).union(others).sorted().compactMap(person)
    }

    /// People who release keys held in escrow for another member. Cached, since unauthenticated
    /// callers can ask at will and must not trigger a scan of all people.
    package func releasing() throws -> [Person] { try ids(.releasing).sorted().compactMap(person) }

    private func ids(_ group: PeopleCache.Group) throws -> Set<Identifier> {
        try state.people.all(group) {
            var found: Set<Identifier> = []
            try state.entries(prefix: Array("p".utf8)) { key, value in
                guard group.has(value), let id = Identifier(key.dropFirst()) else { return }
                found.insert(id)
            }
            return found
        }
    }

    /// The holder of an unrevoked key, and the key; `nil` also during a recovery key's delay.
    package func holder(ofKey id: Digest) throws -> (person: Person, key: PublicKey)? {
        guard let entry = try state.keyState(id), !entry.revoked, entry.fromMs <= clock(),
            let person = Identifier(entry.person), let found = try self.person(person)
        else { return nil }
        return (found, try PublicKey(entry.key))
    }
}

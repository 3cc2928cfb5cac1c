package import Contracts
package import LedgerCore

/// People, roles and keys as the ledger has them.
package struct PeopleDirectory: Sendable {
    package let state: LedgerState

    package init(state: LedgerState, clock: @escaping @Sendable () -> UInt64 = { 0 }) {
        self.state = state
        self.clock = clock
    }

    /// Milliseconds since 1970; where nobody gives it, keys that are good later stay out.
    package var clock: @Sendable () -> UInt64 = { 0 }

    /// One person with keys.
    package struct Person: Sendable {
        package let id: Identifier
        package let member: Identifier
        package let roles: [String]
        /// Those that this program knows, also through roles that the network defines: a node never
        /// acts on another.
        package let knownRoles: Set<Role>
        /// Those that count now, with who vouches for them.
        package let vouched: [VouchedAttribute]
        package let keys: [Key]
        /// As the ledger has them: whom they trust to give them a new key, and from when on.
        package let entry: WirePersonState

        /// `name=value`.
        package var attributes: [String] { vouched.map(\.text) }

        /// Roles that the network defines, as rules read them: they know the built-in ones alone.
        package var ownRoles: [Attribute] {
            roles.filter { Role(rawValue: $0) == nil }.compactMap(Attribute.init(ownRole:))
        }

        /// Those for which a member vouches.
        package func attributes(by member: Identifier) -> [String] {
            vouched.filter { $0.member == member }.map(\.text)
        }

        /// Whether what began with one of the keys, such as a session on a device, goes on: it ends
        /// with that key. What began with none, as after a log-in elsewhere, ends with the last
        /// role.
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
            /// From when on it is good, in ms since 1970; 0 where nobody had to wait.
            package let fromMs: UInt64

            /// The key as others' software names it: `did:key`.
            package var did: String? { DIDKey.text(scheme, bytes) }
        }
    }

    /// One person, `nil` where the ledger knows none.
    package func person(_ id: Identifier) throws -> Person? {
        try state.people.person(id) { try read(id) }
    }

    /// A number that is another one once anybody's roles or keys have changed.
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

    /// Whether somebody can act at this moment, as `Person.canAct` has it: for answers that go on.
    package func canAct(_ id: Identifier, by key: Digest?) throws -> Bool {
        try person(id)?.canAct(atMs: clock(), by: key) ?? false
    }

    /// Everyone, by id.
    package func all() throws -> [Person] {
        var ids = [Identifier]()
        try state.entries(prefix: Array("p".utf8)) { key, _ in
            if let id = Identifier(key.dropFirst()) { ids.append(id) }
        }
        return try ids.compactMap(person)
    }

    /// Those who work at members, and some others, by id. Patients, who may be millions, are not
    /// looked at.
    package func staff(and others: Set<Identifier>) throws -> [Person] {
        try ids(.staff).union(others).sorted().compactMap(person)
    }

    /// Who lets keys go that their member keeps for another. Strangers ask for them, as often as
    /// they like, and have nobody look at all people by that.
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

    /// The person to whom an unrevoked key belongs, and the key; `nil` also before its time, where
    /// others gave it to somebody who had lost theirs.
    package func holder(ofKey id: Digest) throws -> (person: Person, key: PublicKey)? {
        guard let entry = try state.keyState(id), !entry.revoked, entry.fromMs <= clock(),
            let person = Identifier(entry.person), let found = try self.person(person)
        else { return nil }
        return (found, try PublicKey(entry.key))
    }
}

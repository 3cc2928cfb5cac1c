package import LedgerCore

/// A `people` command that only removes access, and so can be signed at a site that is offline.
package struct Revocation: Hashable, Sendable {
    /// What the person loses.
    package enum Target: Hashable, Sendable {
        case key(Digest)
        case role(String)
        /// `name=value`.
        case attribute(String)
        case everything
    }

    /// The version of `people` from which the state remembers each revocation.
    package static let version: UInt32 = 5

    package let person: Identifier
    package let target: Target

    /// `nil` for any other command.
    package init?(contract: String, command: [UInt8]) {
        guard contract == Contracts.Name.people.rawValue,
            let wire = WirePeopleCommand(command: command), let person = wire.person
        else { return nil }
        self.person = person
        switch wire.command {
        case .revokeKey(let revoke):
            guard let key = Digest(revoke.key) else { return nil }
            target = .key(key)
        case .revokeRole(let revoke): target = .role(revoke.role)
        case .revokeAttribute(let revoke): target = .attribute("\(revoke.name)=\(revoke.value)")
        case .leave: target = .everything
        default: return nil
        }
    }

    /// `nil` for any other intent.
    package init?(_ intent: Intent) {
        self.init(contract: intent.contract, command: intent.command)
    }

    /// The person's entry without what is revoked.
    package func applied(to entry: WirePersonState) -> WirePersonState {
        var entry = entry
        switch target {
        case .key(let key): entry.keys.removeAll { Digest($0) == key }
        case .role(let role): entry.roles.removeAll { $0 == role }
        case .attribute(let text): entry.removeAttribute(text)
        case .everything:
            entry.keys = []
            entry.roles = []
            entry.attributes = []
            entry.vouched = []
        }
        return entry
    }

    /// Whether an intent is a revocation that may arrive after its window. A repeat must fail: a
    /// key never returns, but a role may have been granted again.
    static func mayBeLate(_ intent: Intent, _ state: StateOverlay) throws -> Bool {
        guard let revocation = Revocation(intent), try Deferrals.areActive(state) else {
            return false
        }
        if case .key = revocation.target { return true }
        return intent.contractVersion >= version
    }

    /// Refuses the repeat of a revocation, and remembers a new one.
    static func admit(_ transaction: UnverifiedTransaction, _ state: inout StateOverlay) throws {
        let intent = transaction.intent
        guard intent.contractVersion >= version, Revocation(intent) != nil else { return }
        try Deferrals.requireNew(transaction, state)
        Deferrals.remember(transaction, &state)
    }
}

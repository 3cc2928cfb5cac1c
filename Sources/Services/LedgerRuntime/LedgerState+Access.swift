import Contracts
import FoundationEssentials
package import LedgerCore
import Synchronization

extension LedgerState {
    /// The keys that a person has lost. This reads all keys.
    package func revokedKeys(of person: Identifier) throws -> [Digest] {
        var revoked: [Digest] = []
        try entries(prefix: Array(StateKey.key(.zero).bytes.dropLast(Digest.size))) { name, value in
            let key = try Wire.entry(WireKeyState.self, from: value)
            if key.revoked, Identifier(key.person) == person,
                let id = Digest(name.suffix(Digest.size))
            {
                revoked.append(id)
            }
        }
        return revoked
    }

    /// A basis for access, such as a consent or objection, by the id of its opening transaction.
    package func basis(_ id: Digest) throws -> WireBasisState? {
        let local = provisional.bases.objections[id]
        return try provisional.bases.applied(id) {
            try value(.basis(id), as: WireBasisState.self).map { unsealed($0) }
        } ?? local
    }

    /// Visits all of a custodian's bases, including ended ones, by id. Each entry is read only
    /// once, since other members may have millions.
    package func bases(
        of custodian: Identifier, _ body: (_ id: Digest, _ basis: WireBasisState) throws -> Void
    ) throws {
        var local = provisional.bases.objections
        try entries(prefix: StateKey.basisPrefix) { key, value in
            let basis = try Wire.entry(WireBasisState.self, from: value)
            guard Identifier(basis.custodian) == custodian, let id = Digest(key.dropFirst()) else {
                return
            }
            local[id] = nil
            try body(id, unsealed(provisional.bases.applied(id) { basis } ?? basis))
        }
        for (id, basis) in local where Identifier(basis.custodian) == custodian {
            try body(id, basis)
        }
    }

    /// What a member demands of its own staff. Until it has chosen, they see the patients whom they
    /// treat, unless it is of a kind that has none, such as an insurer.
    package func accessPolicy(of member: Identifier) throws -> WireAccessPolicy {
        let chosen = try value(.accessPolicy(of: member), as: WireAccessPolicy.self)
        var policy = chosen ?? WireAccessPolicy()
        // The oldest ledgers have no way to choose until their contracts are activated.
        if chosen == nil, try ContractVersions.isActive(Contracts.Name.basis.rawValue, 1, overlay) {
            let kind = try overlay.kind(of: member) ?? .unspecified
            policy.needsRelationship = kind.hasPatients
        }
        // Spelled out, since a policy that is changed to all zeros would leave no entry.
        if policy.readers.isEmpty { policy.readers = "name" }
        return policy
    }

    /// A break-glass event, by the id of its transaction.
    package func emergency(_ id: Digest) throws -> WireEmergencyState? {
        try value(.emergency(id), as: WireEmergencyState.self)
    }

    /// All members' break-glass events, newest first by block time. An event's own time is chosen
    /// by its member, and could keep it at the top forever.
    package func emergencies() throws -> [(id: Digest, entry: WireEmergencyState)] {
        try all(StateKey.emergencyPrefix, emergency)
            .sorted { ($0.1.sinceMs, $0.0) > ($1.1.sinceMs, $1.0) }
    }

    /// A node's audit log root on the ledger.
    package func accessRoot(of node: Identifier) throws -> WireAccessRootState? {
        try value(.accessRoot(of: node), as: WireAccessRootState.self)
    }
}

extension LedgerState {
    /// The reader's current `unit` attribute for an audit event.
    package func unit(of receipt: WireAccessReceipt) throws -> String? {
        guard let person = Identifier(receipt.person) else { return nil }
        return try PeopleDirectory(state: self).person(person)?.attributes
            .first { $0.hasPrefix("unit=") }.map { String($0.dropFirst("unit=".count)) }
    }
}

import Contracts
import FoundationEssentials
package import LedgerCore
import Synchronization

extension LedgerState {
    /// Why somebody may, or may not, by the id of the transaction that opened it.
    package func basis(_ id: Digest) throws -> WireBasisState? {
        try overlay.value(.basis(id), as: WireBasisState.self)
    }

    /// All that was opened at a member, what is over too, by id. Others have millions, and each
    /// entry is read once.
    package func bases(
        of custodian: Identifier, _ body: (_ id: Digest, _ basis: WireBasisState) throws -> Void
    ) throws {
        try entries(prefix: StateKey.basisPrefix) { key, value in
            let basis = try Wire.decode(
                WireBasisState.self, from: value, what: "state entry",
                limitBytes: WireLimit.transactionBytes)
            guard Identifier(basis.custodian) == custodian, let id = Digest(key.dropFirst()) else {
                return
            }
            try body(id, basis)
        }
    }

    /// What a member demands of its own staff.
    package func accessPolicy(of member: Identifier) throws -> WireAccessPolicy {
        try overlay.value(.accessPolicy(of: member), as: WireAccessPolicy.self)
            ?? WireAccessPolicy()
    }

    /// A broken glass, by the id of its transaction.
    package func emergency(_ id: Digest) throws -> WireEmergencyState? {
        try overlay.value(.emergency(id), as: WireEmergencyState.self)
    }

    /// All broken glasses of all members, the newest first by their blocks: of its own time each
    /// says what its member likes, and one from the far future would stand above all others.
    package func emergencies() throws -> [(id: Digest, entry: WireEmergencyState)] {
        var found = [(id: Digest, entry: WireEmergencyState)]()
        try entries(prefix: StateKey.emergencyPrefix) { key, _ in
            guard let id = Digest(key.dropFirst()), let entry = try emergency(id) else { return }
            found.append((id, entry))
        }
        return found.sorted { ($0.entry.sinceMs, $0.id) > ($1.entry.sinceMs, $1.id) }
    }

    /// The root over a node's receipts that the ledger has.
    package func accessRoot(of node: Identifier) throws -> WireAccessRootState? {
        try overlay.value(.accessRoot(of: node), as: WireAccessRootState.self)
    }
}

extension LedgerState {
    /// Where somebody works who read: the attribute `unit` that the ledger has of them now.
    package func unit(of receipt: WireAccessReceipt) throws -> String? {
        guard let person = Identifier(receipt.person) else { return nil }
        return try PeopleDirectory(state: self).person(person)?.attributes
            .first { $0.hasPrefix("unit=") }.map { String($0.dropFirst("unit=".count)) }
    }
}

package import Contracts
package import LedgerCore
import Synchronization

/// Revocations that are in effect at this node, and not on the ledger yet.
///
/// `LedgerState.person`, `keyState` and `localOverlay` show them. Block execution never does.
final class LocalRevocations: Sendable {
    fileprivate let byTransaction = Mutex<[Digest: Revocation]>([:])
    /// Spares other nodes the lock.
    fileprivate let isUsed = Atomic(false)
}

extension LedgerState {
    /// By the ids of their transactions.
    package var localRevocations: [Digest: Revocation] {
        let local = provisional.revocations
        return local.isUsed.load(ordering: .acquiring) ? local.byTransaction.withLock { $0 } : [:]
    }

    /// Puts a revocation into effect here, or removes it.
    package func setLocalRevocation(_ revocation: Revocation?, _ id: Digest) {
        provisional.revocations.isUsed.store(true, ordering: .releasing)
        provisional.revocations.byTransaction.withLock { $0[id] = revocation }
        people.clear()
    }

    /// The applied entries after the local revocations.
    package var localOverlay: StateOverlay {
        get throws { try overlay(withPending: []) }
    }

    /// Whether the ledger could still credit an author or signer with what they have lost here.
    package func isRevokedLocally(_ author: Identifier, _ stamps: [EStamp]) throws -> Bool {
        try localRevocations.values.contains { revocation in
            if case .key(let key) = revocation.target { return stamps.contains { $0.key == key } }
            let signers = try stamps.compactMap { try keyState($0.key) }
            return author == revocation.person
                || signers.contains { Identifier($0.person) == revocation.person }
        }
    }

    /// The entries that the local revocations change.
    func revokedEntries() throws -> [[UInt8]: [UInt8]?] {
        var values = [[UInt8]: [UInt8]?]()
        for id in Set(localRevocations.values.map(\.person)) {
            values[StateKey.person(id).bytes] = .some(try person(id).map { Wire.encode($0) })
            let keys = try value(.person(id), as: WirePersonState.self)?.keys ?? []
            for key in keys.compactMap({ Digest($0) }) {
                values[StateKey.key(key).bytes] = .some(try keyState(key).map { Wire.encode($0) })
            }
        }
        return values
    }
}

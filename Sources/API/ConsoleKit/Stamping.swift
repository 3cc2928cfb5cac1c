package import FeatureKit
package import HTTPKit
import Identity
package import LedgerCore
package import LedgerRuntime
import NodeSupport

/// What a page's script needs to sign as the caller: their id, and their registered keys that a
/// browser may hold. A passkey does not reveal its public key when it signs.
package struct Stamping {
    let network: Digest
    let person: Identifier
    package let passkeys: [PublicKey]
    /// Ids of P-256 keys: one of them may be in this browser.
    package let keys: [Digest]
    /// Ids of Ed25519 keys, which a browser holds only while their wallet is open in it.
    private let walletKeys: [Digest]

    package init(_ person: PeopleDirectory.Person, _ node: CairnNode) throws {
        network = node.identity.genesis.digest
        self.person = person.id
        let good = try person.keys.compactMap { try node.people.holder(ofKey: $0.id)?.key }
        passkeys = good.filter { $0.scheme == .webauthn }
        keys = good.filter { $0.scheme == .p256 }.map(\.id)
        walletKeys = good.filter { $0.scheme == .ed25519 }.map(\.id)
    }

    package func write(_ html: inout HTML) {
        html.element(
            "div",
            [
                ("id", "stamping"), ("hidden", ""), ("data-network", "\(network)"),
                ("data-person", "\(person)"),
                ("data-keys", (keys + walletKeys).map(\.description).joined(separator: " ")),
                (
                    "data-passkeys",
                    passkeys.map { "\($0.id):\(Hex.encode($0.bytes))" }.joined(separator: " ")
                ),
            ], "")
    }
}

extension Handlers {
    /// The caller as the ledger has them.
    package func ledgerPerson(_ call: Call) throws -> PeopleDirectory.Person {
        guard let person = try node.people.person(try call.requireCaller().person) else {
            throw NodeError(.notFound, "person not found on the ledger")
        }
        return person
    }
}

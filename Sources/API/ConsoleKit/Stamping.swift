package import FeatureKit
package import HTTPKit
import Identity
package import LedgerCore
package import LedgerRuntime
import NodeSupport

/// What a page's script needs to sign as the caller: their id and their passkeys. A passkey does
/// not reveal its public key when it signs.
package struct Stamping {
    let network: Digest
    let person: Identifier
    package let passkeys: [PublicKey]
    /// Ids of the P-256 keys with which a demo's node signs for a sample person. Empty in any other
    /// network.
    package let keys: [Digest]

    package init(_ person: PeopleDirectory.Person, _ node: CairnNode) throws {
        network = node.identity.genesis.digest
        self.person = person.id
        let good = try person.keys.compactMap { try node.people.holder(ofKey: $0.id)?.key }
        passkeys = good.filter { $0.scheme == .webauthn }
        let isDemo = node.identity.genesis.body.parameters.sample
        keys = isDemo ? good.filter { $0.scheme == .p256 }.map(\.id) : []
    }

    package func write(_ html: inout HTML) {
        html.element(
            "div",
            [
                ("id", "stamping"), ("hidden", ""), ("data-network", "\(network)"),
                ("data-person", "\(person)"),
                ("data-keys", keys.map(\.description).joined(separator: " ")),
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

import Contracts
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport

/// People with their roles and keys, as the ledger has them.
extension LedgerHandler {
    func people() throws -> PeopleList {
        let names = try memberNames()
        return PeopleList(people: try node.people.all().map { report($0, names) })
    }

    func oneself() throws -> PersonReport {
        let caller = try caller
        return try one(caller.person, try node.engine.state.accessPolicy(of: caller.member))
    }

    func person() throws -> PersonReport {
        guard let id = Identifier(hex: call.argument(0)) else {
            throw NodeError(
                .badRequest, "invalid person id", hint: "expected 32 lowercase hex digits")
        }
        return try one(id)
    }

    /// - Parameter policy: their member's staff access policy, if it is to be included.
    private func one(_ id: Identifier, _ policy: WireAccessPolicy? = nil) throws -> PersonReport {
        guard let person = try node.people.person(id) else {
            throw NodeError(.notFound, "person not found on the ledger")
        }
        return report(person, try memberNames(), policy)
    }

    private func memberNames() throws -> [Identifier: String] {
        Dictionary(try node.peers.members().map { ($0.id, $0.name) }) { first, _ in first }
    }

    /// - Parameter names: the members' names, by id.
    private func report(
        _ person: PeopleDirectory.Person, _ names: [Identifier: String],
        _ policy: WireAccessPolicy? = nil
    ) -> PersonReport {
        let entry = person.entry
        let nowMs = clock()
        let isChanging = entry.nextRecoveryMs > nowMs
        return PersonReport(
            id: person.id, member: person.member,
            memberPolicy: policy.map { Hex.encode(Wire.encode($0)) }, roles: person.roles,
            attributes: person.vouched.map {
                .init(attribute: $0.text, member: $0.member, memberName: names[$0.member] ?? "")
            },
            keys: person.keys.map {
                .init(
                    id: $0.id, scheme: APIEnumNames.scheme($0.scheme), did: $0.did,
                    revoked: $0.revoked,
                    goodFromMs: $0.fromMs > 0 ? Int(clamping: $0.fromMs) : nil)
            },
            recovery: entry.recovery(atMs: nowMs).map { PersonReport.Recovery($0) },
            nextRecovery: isChanging ? PersonReport.Recovery(entry.nextRecovery) : nil,
            nextRecoveryMs: isChanging ? Int(clamping: entry.nextRecoveryMs) : nil)
    }
}

struct PeopleList: Codable, APIDescribed {
    static let schemaName: String? = "People"
    let people: [PersonReport]
}

struct PersonReport: Codable, APIDescribed {
    static let schemaName: String? = "Person"
    let id, member: Identifier
    let memberPolicy: String?
    let roles: [String]
    let attributes: [Attribute]
    let keys: [Key]
    let recovery, nextRecovery: Recovery?
    let nextRecoveryMs: Int?

    struct Attribute: Codable {
        let attribute: String
        let member: Identifier
        let memberName: String
    }
    struct Key: Codable {
        let id: Digest
        let scheme: String
        let did: String?
        let revoked: Bool
        let goodFromMs: Int?
    }

    /// Who may give the person a new key if they lose theirs.
    struct Recovery: Codable {
        let trustees, members: [String]
        let needed, delayMs: Int

        init(_ plan: WirePlanRecovery) {
            trustees = plan.trustees.map { Hex.encode([UInt8]($0)) }
            members = plan.members.map { Hex.encode([UInt8]($0)) }
            needed = Int(plan.threshold)
            delayMs = Int(clamping: plan.delayMs)
        }
    }
}

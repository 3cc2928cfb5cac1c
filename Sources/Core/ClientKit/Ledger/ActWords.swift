package import Contracts
import Identity
package import LedgerCore

/// Describes an intent that can be proposed, for a person to read before signing it.
package enum ActWords {
    /// One line; commands that are not known here are named by contract and version.
    package static func text(_ intent: Intent, contracts: ContractRegistry) -> String {
        let said: String? =
            switch intent.contract {
            case "members": members(intent.command)
            case "people": people(intent.command)
            default: contracts[.init(rawValue: intent.contract)]?.summary(of: intent.command)
            }
        return said ?? "a command of \(intent.contract) \(intent.contractVersion)"
    }

    private static func members(_ bytes: [UInt8]) -> String? {
        let wire = WireMembersCommand(command: bytes)
        switch wire?.command {
        case .activate(let activate):
            let versions = activate.versions.map { "\($0.contract) \($0.version)" }
            let when =
                ContractVersions.delay(in: activate.height).map {
                    ", \($0) blocks after the last signature"
                } ?? " at height \(activate.height)"
            return "activate \(versions.joined(separator: ", "))\(when)"
                + " (Cairn \(activate.release))"
        case .cancelActivation(let cancel): return "cancel the activation at \(cancel.height)"
        case .pause(let pause): return "pause the contract \(pause.contract)"
        case .resume(let resume): return "resume the contract \(resume.contract)"
        case .admit(let admit):
            let kind = MemberKind(rawValue: admit.member.kind).map { " as \($0.phrase)" } ?? ""
            return "admit \(admit.member.name)\(kind), member \(Hex.encode(admit.member.id))"
        case .setKind(let set):
            let kind = MemberKind(rawValue: set.kind)?.phrase ?? "an unknown kind of member"
            return "list \(Hex.encode(set.member)) as \(kind)"
        case .addNode(let add): return "add node \(Hex.encode(add.node.id))"
        case .retireNode(let retire): return "retire node \(Hex.encode(retire.node))"
        case .strike(let strike): return "remove member \(Hex.encode(strike.member))"
        case .role(let role):
            return role.like.isEmpty
                ? "retire the role \(role.name)"
                : "add the role \(role.name), with the permissions of \(role.like)"
        case .replaceKey(let replace):
            return "replace the \(kind(replace.key)) key of node \(Hex.encode(replace.node))"
        case .endKey(let end):
            return "retire an older \(kind(end.key)) key of node \(Hex.encode(end.node))"
        case .useEtcd(let use): return "order on etcd at \(use.endpoints.joined(separator: ", "))"
        case .setQuorum(let set): return "set the finality quorum to \(set.quorum.name)"
        case .nameValidators(let name):
            let members = name.members.map { "member \(Hex.encode($0))" }
            return "name as validators \(members.joined(separator: ", "))"
        case .replaceOrderer(let replace):
            let orderer =
                replace.endpoints.isEmpty
                ? "node \(Hex.encode(replace.node)) at \(replace.url)"
                : "etcd at \(replace.endpoints.joined(separator: ", "))"
            return "replace the orderer after block \(replace.height) with \(orderer)"
        case nil: return nil
        }
    }

    private static func kind(_ key: WireKnownKey) -> String { key.kind?.rawValue ?? "unknown" }

    private static func people(_ bytes: [UInt8]) -> String? {
        let wire = WirePeopleCommand(command: bytes)
        switch wire?.command {
        case .enrol(let enrol):
            return "enrol \(Hex.encode(enrol.person.id)) at \(Hex.encode(enrol.person.member)) as "
                + enrol.person.roles.joined(separator: ", ")
        case .addKey(let add):
            return "add the key \(id(of: add.key)) of \(Hex.encode(add.person))"
        case .revokeKey(let revoke):
            return "revoke key \(Hex.encode(revoke.key)) of \(Hex.encode(revoke.person))"
        case .grantRole(let grant): return "grant \(grant.role) to \(Hex.encode(grant.person))"
        case .revokeRole(let revoke):
            return "revoke \(revoke.role) from \(Hex.encode(revoke.person))"
        case .grantAttribute(let grant):
            return "grant \(grant.name)=\(grant.value) to \(Hex.encode(grant.person))"
        case .revokeAttribute(let revoke):
            return "revoke \(revoke.name)=\(revoke.value) from \(Hex.encode(revoke.person))"
        case .leave(let leave):
            return "revoke all keys, roles and attributes of \(Hex.encode(leave.person))"
        case .plan(let plan):
            let count = plan.trustees.count + plan.members.count
            return "let \(plan.threshold) of \(count) trustees give"
                + " \(Hex.encode(plan.person)) a new key"
        case .authorities(let authorities):
            let members = authorities.members.map { Hex.encode($0) }
            if authorities.attribute.hasPrefix(CareProviders.attribute), !members.isEmpty {
                return "name as care providers, who may break the glass: "
                    + members.joined(separator: " and ")
            }
            return "let " + (members.isEmpty ? "each member" : members.joined(separator: ", "))
                + " vouch for \(authorities.attribute)"
        case .recover(let recover):
            // A trustee compares this key id with the one that the person gives them.
            return "give \(Hex.encode(recover.person)) the new key \(id(of: recover.key))"
        case nil: return nil
        }
    }

    private static func id(of key: WirePublicKey) -> String {
        (try? PublicKey(key))?.id.description ?? "(invalid key)"
    }
}

import Contracts
import LedgerCore
import LedgerRuntime

/// What a membership transaction does and who signed it, without its bytes.
struct MembershipChange: Sendable {
    enum Effect: Sendable {
        /// Changes the members, their nodes or the rules, and may admit administrators.
        case network(administrators: [Identifier])
        /// Changes one person, or a node's keys.
        case person(Identifier, Kind)
    }

    /// The changes to a person that the contract relates to other people or to a recovery plan.
    enum Kind: Equatable, Sendable {
        case makeAdministrator
        case addKey
        case recover
        /// Revokes a key, or the role of administrator.
        case revoke
        case leave
        case plan(trustees: [Identifier])
        case other
    }

    /// The id of the intent that it carries out, proposes or answers.
    let intent: Digest
    /// `nil` for an answer to a proposal, and for a proposal of another contract.
    let effect: Effect?
    let isProposed: Bool
    /// The people and nodes whose keys signed it.
    var signers: Set<Identifier>

    init(_ transaction: UnverifiedTransaction, _ state: LedgerState) throws {
        signers = try state.signers(of: transaction)
        isProposed = transaction.intent.contract == Contracts.Name.approvals.rawValue
        guard isProposed else {
            intent = transaction.id
            effect = try Self.effect(of: transaction.intent)
            return
        }
        let command: WireApprovalsCommand = try Contracts.command(transaction.intent.command)
        switch command.command {
        case .propose(let propose):
            intent = Intent.id(of: [UInt8](propose.intent))
            effect = try Self.effect(of: Intent(bytes: [UInt8](propose.intent)))
        case .approve(let approve):
            intent = Digest(approve.intent) ?? transaction.id
            effect = nil
        case .refuse(let refuse):
            intent = Digest(refuse.intent) ?? transaction.id
            effect = nil
        case nil: throw Refusal(.malformed)
        }
    }

    private static func effect(of intent: Intent) throws -> Effect? {
        switch Contracts.Name(rawValue: intent.contract) {
        case .members:
            let command: WireMembersCommand = try Contracts.command(intent.command)
            return .network(administrators: administrators(among: command.admit.people))
        case .people:
            let command: WirePeopleCommand = try Contracts.command(intent.command)
            if case .authorities = command.command { return .network(administrators: []) }
            let person = command.person ?? Identifier(command.enrol.person.id)
            return person.map { .person($0, kind(of: command)) }
        default: return nil
        }
    }

    private static func kind(of command: WirePeopleCommand) -> Kind {
        let administrator = Role.administrator.rawValue
        return switch command.command {
        case .enrol(let enrol):
            enrol.person.roles.contains(administrator) ? .makeAdministrator : .other
        case .grantRole(let grant): grant.role == administrator ? .makeAdministrator : .other
        case .revokeRole(let revoke): revoke.role == administrator ? .revoke : .other
        case .addKey: .addKey
        case .recover: .recover
        case .revokeKey: .revoke
        case .leave: .leave
        case .plan(let plan): .plan(trustees: plan.trustees.compactMap { Identifier($0) })
        case .grantAttribute, .revokeAttribute, .authorities, nil: .other
        }
    }

    static func administrators(among people: [WirePersonDescription]) -> [Identifier] {
        people.filter { $0.roles.contains(Role.administrator.rawValue) }
            .compactMap { Identifier($0.id) }
    }
}

extension LedgerState {
    /// An accepted transaction's author, and the people and nodes whose keys signed it.
    func signers(of transaction: UnverifiedTransaction) throws -> Set<Identifier> {
        let keys = try transaction.stamps.compactMap { try keyState($0.key) }
        let owners = keys.compactMap { Identifier($0.person) ?? Identifier($0.node) }
        return Set(owners + [transaction.intent.author])
    }
}

import CairnKit
import FoundationEssentials

extension CairnNode {
    /// Removes from a proof file the people that it does not need. With all of them, the proof
    /// would be too large for one call and would show the other network every patient's id and key.
    ///
    /// - Throws: `NodeError.unavailable` if the proof does not verify without those people.
    func trimmed(proof bytes: [UInt8]) throws -> [UInt8] {
        let whole = try ProofFile.read(bytes)
        let changes = try MembershipChange.all(whole.membership)
        let subject = [UInt8](whole.subject.transaction)
        let authors = try whole.hasSubject ? signers(of: UnverifiedTransaction(bytes: subject)) : []
        // An administrator can leave only while another one exists, who need not sign the change.
        // So the second attempt below includes all administrators.
        let administrators = changes.filter(\.makesAdministrator).compactMap(\.person)
        let verifier = ProofVerifier(
            trust: .genesis(identity.genesis.bytes), contracts: engine.state.registry)
        for people in [authors, authors.union(administrators)] {
            var proof = whole
            proof.membership = try needed(changes, for: people)
            let short = ProofFile.bytes(proof)
            if (try? verifier.verify(short)) != nil { return short }
        }
        throw NodeError(.unavailable, "this cannot be proved without naming other people")
    }

    /// The changes that concern the people in `first`, the signers of those changes, or the whole
    /// network.
    private func needed(_ changes: [MembershipChange], for first: Set<Data>) throws
        -> [WireProvenTransaction]
    {
        var people = first
        var recovered = Set<Data>()
        return try changes.reversed().filter { change in
            guard change.person.map(people.contains) != false else { return false }
            switch change.command {
            case .recover(let recover): recovered.insert(recover.person)
            case .plan(let plan):
                // Trustees may be patients, and matter only if they have acted.
                guard recovered.contains(plan.person) else { return false }
                people.formUnion(plan.trustees)
            default: break
            }
            people.formUnion(try signers(of: change.transaction))
            return true
        }.reversed().map(\.proven)
    }

    /// The ids of the people and nodes that signed a transaction.
    private func signers(of transaction: UnverifiedTransaction) throws -> Set<Data> {
        let keys = try transaction.stamps.compactMap { try records.state.keyState($0.key) }
        return Set(keys.flatMap { [$0.person, $0.node] } + [transaction.intent.author.bytes.field])
    }
}

/// A transaction that changes members or people, or proposes or decides such a change.
private struct MembershipChange {
    let proven: WireProvenTransaction
    let transaction: UnverifiedTransaction
    /// `nil` for a change to the members.
    let command: WirePeopleCommand.OneOf_Command?

    /// Leaves out the votes on other contracts' commands, such as programs and bridges.
    static func all(_ membership: [WireProvenTransaction]) throws -> [MembershipChange] {
        var proposals: [Digest?: Intent] = [:]
        return try membership.compactMap { proven in
            let transaction = try UnverifiedTransaction(bytes: [UInt8](proven.transaction))
            var intent: Intent? = transaction.intent
            if transaction.intent.contract == Contracts.Name.approvals.rawValue {
                let vote: WireApprovalsCommand = try Contracts.command(transaction.intent.command)
                switch vote.command {
                case .propose(let propose):
                    intent = try Intent(bytes: [UInt8](propose.intent))
                    proposals[Intent.id(of: [UInt8](propose.intent))] = intent
                case .approve(let approve): intent = proposals[Digest(approve.intent)]
                case .refuse(let refuse): intent = proposals[Digest(refuse.intent)]
                case nil: return nil
                }
            }
            guard let intent else { return nil }
            if intent.contract == Contracts.Name.members.rawValue {
                return MembershipChange(proven: proven, transaction: transaction, command: nil)
            }
            guard intent.contract == Contracts.Name.people.rawValue else { return nil }
            let change: WirePeopleCommand = try Contracts.command(intent.command)
            return MembershipChange(
                proven: proven, transaction: transaction, command: change.command)
        }
    }

    /// Whom it changes, a person or a node; `nil` if it concerns the whole network.
    var person: Data? {
        switch command {
        case .enrol(let enrol): enrol.person.id
        case .addKey(let add): add.person
        case .revokeKey(let revoke): revoke.person
        case .grantRole(let grant): grant.person
        case .revokeRole(let revoke): revoke.person
        case .grantAttribute(let grant): grant.person
        case .revokeAttribute(let revoke): revoke.person
        case .leave(let leave): leave.person
        case .plan(let plan): plan.person
        case .recover(let recover): recover.person
        case .authorities, nil: nil
        }
    }

    var makesAdministrator: Bool {
        switch command {
        case .enrol(let enrol): enrol.person.roles.contains(Role.administrator.rawValue)
        case .grantRole(let grant): grant.role == Role.administrator.rawValue
        default: false
        }
    }
}

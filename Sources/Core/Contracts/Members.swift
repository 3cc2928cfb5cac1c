import LedgerCore

/// The members of the network and their nodes.
enum Members {
    /// An administrator of a member that already takes part.
    static let policy = SignaturePolicy.role(.administrator)

    /// A command's policy: what concerns the whole ledger takes the majority of its members.
    static func declared(
        by command: WireMembersCommand, author member: Identifier, _ state: StateOverlay
    ) throws -> DeclaredPolicy {
        if case .replaceOrderer(let replace) = command.command {
            return DeclaredPolicy(
                policy: try OrdererReplacement.policy(replace, state), member: member)
        }
        if case .nameValidators(let name) = command.command {
            _ = try Validators.named(name, state)
        }
        return DeclaredPolicy(
            policy: try takesMajority(command, by: member, state)
                ? VoterSet.majority(state) : policy,
            member: member)
    }

    static func apply(
        _ bytes: [UInt8], version: UInt32, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        let command: WireMembersCommand = try Contracts.command(bytes)
        if version == 1, isOfVersion2(command) { throw Refusal(.malformed) }
        guard isKnown(command, version: version) else { throw Refusal(.malformed) }
        try authority.require(declared(by: command, author: authority.member, state))
        switch command.command {
        case .admit(let admit):
            try Directory.admit(
                admit.member, nodes: admit.nodes, people: admit.people, since: context.height,
                state: &state)
            try Validators.update(at: context.height, &state)
        case .addNode(let add):
            guard Identifier(add.node.member) == authority.member else {
                throw Refusal(.policyNotMet)
            }
            try Directory.addNode(add.node, since: context.height, state: &state)
        case .retireNode(let retire):
            guard let id = Identifier(retire.node) else { throw Refusal(.malformed) }
            guard var node = try state.value(.node(id), as: WireNodeState.self) else {
                throw Refusal(.unknownSubject)
            }
            // A node cannot retire itself: its member would have nobody left to answer.
            guard Identifier(node.description_p.member) == authority.member, id != authority.node
            else { throw Refusal(.policyNotMet) }
            node.retired = true
            state.set(.node(id), node)
        case .activate(let activate): try Activation.activate(activate, context, &state)
        case .cancelActivation(let cancel): try Activation.cancel(cancel, &state)
        case .pause(let pause): try Activation.pause(pause.contract, true, &state)
        case .resume(let resume): try Activation.pause(resume.contract, false, &state)
        case .replaceKey(let replace):
            try KnownKeys.replace(replace, at: authority.member, context, &state)
        case .endKey(let end): try KnownKeys.end(end, at: authority.member, &state)
        case .strike(let strike):
            try MemberRemoval.strike(strike, context, &state)
            try Validators.update(at: context.height, &state)
        case .role(let role): try OwnRoles.change(role, &state)
        case .useEtcd(let use): try Consensus.useEtcd(use.endpoints, context.height + 1, &state)
        case .setQuorum(let set):
            try Consensus.setQuorum(set.quorum, context, &state)
            try Validators.record(at: context.height, &state)
        case .nameValidators(let name):
            try Validators.record(named: Validators.named(name, state), at: context.height, &state)
        case .replaceOrderer(let replace):
            try OrdererReplacement.apply(replace, authority, context, &state)
        case .setKind(let set): try MemberKind.set(set, &state)
        case nil:
            throw Refusal(.malformed)
        }
    }

    /// The version that adds key rotation and member removal.
    private static let keysVersion: UInt32 = 3

    /// Whether `version` has the command. Older programs cannot decode it, even in a proposal.
    static func isKnown(_ command: WireMembersCommand, version: UInt32) -> Bool {
        switch command.command {
        case .replaceKey, .endKey, .strike: version >= keysVersion
        case .role: version >= ContractVersions.strictVersion
        case .useEtcd, .setQuorum: version >= Consensus.membersVersion
        case .nameValidators, .replaceOrderer: version >= Validators.membersVersion
        case .setKind: version >= MemberKind.membersVersion
        case .admit(let admit): admit.member.kind.isEmpty || version >= MemberKind.membersVersion
        default: true
        }
    }

    /// Whether the command needs version 2; version 1 refuses it as older releases did.
    private static func isOfVersion2(_ command: WireMembersCommand) -> Bool {
        isForAll(command) || namesRelyingParty(command)
    }

    /// Whether the command needs a majority of members.
    ///
    /// Admission creates a vote, so it needs one once version 2 is active, whatever version the
    /// command names. So does removal, unless the member removes itself.
    private static func takesMajority(
        _ command: WireMembersCommand, by author: Identifier, _ state: StateOverlay
    ) throws -> Bool {
        switch command.command {
        case .admit: try VoterSet.isThere(state)
        case .strike(let strike): try MemberRemoval.member(strike, state).id != author
        default: isForAll(command)
        }
    }

    private static func isForAll(_ command: WireMembersCommand) -> Bool {
        switch command.command {
        case .activate, .cancelActivation, .pause, .resume, .role, .useEtcd, .setQuorum: true
        case .setKind, .nameValidators, .replaceOrderer: true
        case .admit, .addNode, .retireNode, .replaceKey, .endKey, .strike, nil: false
        }
    }

    /// Whether a key of the command says where an authenticator may use it.
    private static func namesRelyingParty(_ command: WireMembersCommand) -> Bool {
        var nodes = [WireNodeDescription]()
        var keys = [WirePublicKey]()
        switch command.command {
        case .admit(let admit):
            nodes = admit.nodes
            keys = admit.people.flatMap(\.keys)
        case .addNode(let add): nodes = [add.node]
        case .retireNode, .activate, .cancelActivation, .pause, .resume, .replaceKey, .endKey,
            .strike, .role, .useEtcd, .setQuorum, .nameValidators, .replaceOrderer, .setKind, nil:
            break
        }
        keys += nodes.flatMap { [$0.stampKey, $0.transportKey] }
        return keys.contains(where: \.hasRelyingParty)
    }
}

import CairnKit

/// A common change to the whole ledger that an administrator can propose with a form.
struct Motion {
    let name: String
    let title: String
    var contract = "members"
    /// The first version of that contract that has the command.
    let version: UInt32
    let fields: [Field]
    /// The command for validated values.
    let command: (FormValues) throws -> [UInt8]

    var path: String { "/votes/new/\(name)" }
}

extension VoteHandler {
    /// How many days a proposal stays open: the default of `cairn network`.
    private static let proposalDays: UInt64 = 7
    /// A proposal's validity window must open before that of the transaction that carries it, which
    /// a browser backdates by a minute.
    static let proposalLeadMs: UInt64 = 90_000

    /// GET and POST /votes/new/{motion}
    func propose() async throws -> Response {
        try requireNoQuery()
        guard let motion = try motions().first(where: { $0.name == call.argument(0) }) else {
            throw NodeError(
                .notFound, "this change cannot be proposed now", hint: "choose one under Votes")
        }
        let form = Form(
            motion.title, action: call.path, fields: motion.fields, button: "Continue",
            cancel: "/votes")
        return try await answer(form: form) { values in
            try await proposalPage(
                motion.title, try motion.command(values), of: motion.contract,
                version: motion.version, next: "/votes")
        }
    }

    /// The page on which the caller signs the proposal of a command.
    func proposalPage(
        _ title: String, _ command: [UInt8], of contract: String = "members", version: UInt32,
        next: String
    ) async throws -> Response {
        var random = SystemRandomNumberGenerator()
        let nowMs = ledgerTimeMs
        let intent = Intent(
            network: node.identity.genesis.digest, channel: CairnNode.channel,
            author: try caller.person, notBeforeMs: nowMs - Self.proposalLeadMs,
            notAfterMs: nowMs + Duration.days(Self.proposalDays).ms,
            nonce: Identifier(using: &random), contract: contract,
            contractVersion: try node.version(of: contract, least: version), command: command)
        let isAlone = try node.peers.members().count { $0.until == nil } == 1
        let act = try await named(ActWords.text(intent, contracts: node.engine.state.registry))
        let effects = try removalEffects(of: intent).map { $0 + " " }.joined()
        let request = SignatureRequest(
            title: title, sentence: "Propose to \(act).",
            detail: isAlone
                ? "Yours is the only member, so this takes effect at once."
                : effects
                    + "It takes effect once administrators of more than half of the members have "
                    + "approved, within \(Self.proposalDays) days. Sign within five minutes.",
            commands: [.init("approvals", Act.propose(intent.bytes))], next: next)
        return try await signaturePage(request)
    }

    /// The changes that are possible in the ledger's present state.
    func motions() throws -> [Motion] {
        let state = node.engine.state
        let parameters = try state.parameters()
        let own = parameters.ownRoles.map(\.name).filter(parameters.roles.contains)
        let contracts = try state.contracts().contracts
            .filter { !["members", "emergency"].contains($0.name) }
        let quorum = try Consensus.quorum(state.overlay)
        let isFixed = try Validators.fixQuorum(state.overlay)
        let quorums = [WireFinalityQuorum.majority, .twoThirds].filter { $0 != quorum && !isFixed }
        let others = try node.peers.members()
            .filter { $0.until == nil && $0.id != node.identity.member }
        // `approvals` cannot be paused, since the vote to resume it would need that contract.
        let running = contracts.filter { !$0.paused && $0.name != "approvals" }
        let choices: [Motion?] = [
            try others.isEmpty ? nil : memberKind(), try others.isEmpty ? nil : careProviders(),
            newRole(beside: parameters.roles),
            choice("retire-role", "Retire a role", 4, "Role", own.map { ($0, $0) }) {
                Act.role($0, like: nil)
            },
            choice(
                "quorum", "Change the finality quorum", Consensus.membersVersion,
                "Members that must cosign a block", quorums.map { ($0.name, words([$0.name])) }
            ) { WireFinalityQuorum(name: $0).map(Act.setQuorum) },
            try validatorsMotion(),
            choice("pause", "Pause a contract", 2, "Contract", running.map { ($0.name, $0.name) }) {
                Act.pause($0)
            },
            choice(
                "resume", "Resume a contract", 2, "Contract",
                contracts.filter(\.paused).map { ($0.name, $0.name) }
            ) { Act.resume($0) },
            choice(
                "remove-member", "Remove a member", 3, "Member",
                others.map { ("\($0.id)", $0.name) }
            ) { Identifier(hex: $0).map(Act.strike) },
        ]
        return choices.compactMap { $0 }
    }

    /// A motion with one question; `nil` where there is nothing to choose.
    private func choice(
        _ name: String, _ title: String, _ version: UInt32, _ label: String,
        _ options: [Field.Option], _ command: @escaping (String) -> [UInt8]?
    ) -> Motion? {
        guard !options.isEmpty else { return nil }
        let field = Field("choice", label, .radio(options), isRequired: true)
        return Motion(name: name, title: title, version: version, fields: [field]) { values in
            guard let bytes = values["choice"].flatMap(command) else {
                throw FormError("choice", "Choose a listed option.")
            }
            return bytes
        }
    }

    private func memberKind() throws -> Motion {
        let members = try node.peers.members().filter { $0.until == nil }
        let fields = [
            Field(
                "member", "Member", .select(members.map { ("\($0.id)", $0.name) }), isRequired: true
            ),
            Field(
                "kind", "Kind", .radio(MemberKind.options), isRequired: true,
                hint: "Its people keep their roles."),
        ]
        return Motion(
            name: "kind", title: "Set a member's kind", version: MemberKind.membersVersion,
            fields: fields
        ) { values in
            let kind = try MemberHandler.kind(in: values)
            guard let member = values["member"].flatMap({ Identifier(hex: $0) }),
                try node.engine.state.overlay.kind(of: member) != kind
            else { throw FormError("kind", "This is its kind already.") }
            return Act.setKind(kind, of: member)
        }
    }

    /// About the members whose kind does not settle it; `nil` if there are none.
    private func careProviders() throws -> Motion? {
        let state = node.engine.state.overlay
        let members = try node.peers.members().filter { member in
            let kind = try state.kind(of: member.id) ?? .unspecified
            return member.until == nil && kind.hasPatients && !kind.treatsPatients
        }
        guard !members.isEmpty else { return nil }
        let named = try CareProviders.named(state) ?? []
        // Without a list, a member from before kinds would count.
        let least = try members.contains { try state.kind(of: $0.id) == nil } ? 1 : 0
        let fields = members.map {
            Field("member-\($0.id)", $0.name, .checkbox, initial: named.contains($0.id) ? "on" : "")
        }
        return Motion(
            name: "care-providers", title: "Name further care providers", contract: "people",
            version: 4, fields: fields
        ) { values in
            let chosen = members.map(\.id).filter { values["member-\($0)"] != nil }.sorted()
            guard least...SignaturePolicy.Limit.parts ~= chosen.count else {
                throw FormError(nil, "Choose \(least) to \(SignaturePolicy.Limit.parts) members.")
            }
            return PeopleCommand.nameAuthorities(
                attribute: CareProviders.attribute, members: chosen
            ).bytes
        }
    }

    private func newRole(beside roles: [String]) -> Motion {
        let models = Role.recordAuthors.map { ($0.rawValue, words([$0.rawValue])) }
        let fields = [
            Field("name", "Name", isRequired: true, hint: "For example midwife."),
            Field("like", "With the permissions of", .select(models), isRequired: true),
        ]
        return Motion(name: "role", title: "Add a role", version: 4, fields: fields) { values in
            let name = values["name"] ?? ""
            guard LedgerCore.Name.isValid(name) else {
                throw FormError("name", "Use up to 64 lower-case letters, digits and hyphens.")
            }
            guard Role(rawValue: name) == nil, !roles.contains(name) else {
                throw FormError("name", "This role exists already.")
            }
            return Act.role(name, like: values["like"].flatMap(Role.init(rawValue:)))
        }
    }
}

extension CairnNode {
    /// The newest version of a contract that the ledger runs, if that is new enough.
    func version(of contract: String, least: UInt32) throws -> UInt32 {
        let row = try engine.state.contracts().contracts.first { $0.name == contract }
        guard let newest = row?.newest, newest >= least else {
            throw NodeError(
                .conflict, "this needs version \(least) of the \(contract) contract",
                hint: "upgrade every member's node, then run cairn network activate")
        }
        return newest
    }
}

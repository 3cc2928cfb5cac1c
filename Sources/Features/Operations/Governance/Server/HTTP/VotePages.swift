import CairnKit

/// A proposal that can still be carried out, in sentences.
struct OpenProposal {
    let id: Digest
    /// What it does, starting with a verb.
    let act: String
    let proposer: String
    /// Who has voted, and until when others can.
    let progress: String
    let isAwaited: Bool
    let isOwn: Bool
    /// A vote for etcd endpoints is preceded by a check that needs a request signed by a wallet.
    let needsCheck: Bool
    /// Whose access it restores. That is approved on their page, with the code from their device.
    let restored: Identifier?
    /// The member that it admits.
    var admitted: Identifier?
    /// What a voter should know beyond the act.
    var consequences: String?
    /// Of a member's removal.
    var effects: [String] = []

    var sentence: String { "\(proposer) proposes to \(act)." }

    func write(to html: inout HTML) {
        html.element("div", [("class", "part"), ("data-proposal", "\(id)")]) { html in
            html.element("strong", sentence)
            if let consequences { html.element("p", consequences) }
            html.removalEffects(effects)
            html.paragraph(progress, style: "quiet")
            if isAwaited, needsCheck {
                html.element("p") { html in
                    html.text("To have your node test these endpoints and approve, run ")
                    html.element("code", "cairn network approve \(id)")
                }
            }
            html.element("div", [("class", "buttons")]) { html in
                let action = "/votes/\(id)"
                if isAwaited, let restored {
                    html.linkButton("Review", "/accounts/\(restored)", isPrimary: true)
                } else if isAwaited, !needsCheck {
                    html.postButton(
                        "Approve", action: action, values: ["vote": "approve"], isPrimary: true)
                }
                guard isAwaited || isOwn else { return }
                html.postButton(
                    isOwn ? "Withdraw" : "Reject", action: action, values: ["vote": "reject"])
            }
        }
    }
}

/// Proposals on the ledger, and votes on them.
struct VoteHandler: RouteHandler {
    let context: RouteContext

    /// A block's time is the clock's, and an idle ledger makes none.
    var ledgerTimeMs: UInt64 { max(clock(), node.engine.head.tip.timeMs) }

    /// GET /votes
    func voteList() async throws -> Response {
        try requireNoQuery()
        let caller = try caller
        let open = try await openProposals(for: caller)
        var closed: [WorkItem] = []
        for (id, proposal) in try node.engine.state.proposals()
        where !open.contains(where: { $0.id == id }) {
            let outcomes: [WireProposalStanding: String] = [
                .run: "carried out", .refused: "refused",
            ]
            closed.append(
                WorkItem(
                    "Proposal by \(try await title(of: proposal.proposer))", path: nil,
                    detail: FHIRTime.minute(Int64(clamping: proposal.sinceMs)),
                    badge: try node.main.isUnconfirmed(proposal)
                        ? "not confirmed yet" : outcomes[proposal.standing] ?? "expired"))
        }
        let motions = caller.holds(.administrator) ? try motions() : []
        return await page(title: "Votes") { html in
            html.section("Open proposals", id: "open") { html in
                if open.isEmpty { html.paragraph("No proposal is open.", style: "quiet") }
                for proposal in open { proposal.write(to: &html) }
            }
            if !motions.isEmpty {
                html.section("Propose a change", id: "propose") { html in
                    html.element("p", [("class", "buttons")]) { html in
                        for motion in motions { html.linkButton(motion.title, motion.path) }
                    }
                }
            }
            html.section(
                "Recently closed", id: "closed", listing: closed,
                empty: "Proposals stay here until their deadline has passed.")
        }
    }

    /// POST /votes/{id}
    func vote() async throws -> Response {
        try requireNoQuery()
        let vote = try await FormValues(call)["vote"]
        let open = try await openProposals(for: try caller)
        let proposal = open.first { "\($0.id)" == call.argument(0) }
        let (verb, command): (String, [UInt8])
        switch (vote, proposal) {
        case ("approve", let proposal?)
        where proposal.isAwaited && !proposal.needsCheck && proposal.restored == nil:
            verb = "Approve"
            command = Act.approve(proposal.id)
        case ("reject", let proposal?) where proposal.isOwn:
            verb = "Withdraw"
            command = Act.refuse(proposal.id, reason: "withdrawn")
        case ("reject", let proposal?) where proposal.isAwaited:
            verb = "Reject"
            command = Act.refuse(proposal.id, reason: "rejected")
        default:
            throw NodeError(
                .conflict, "this proposal is closed or does not await this vote from you",
                hint: "reload the page")
        }
        let request = SignatureRequest(
            title: "Sign your vote", sentence: "\(verb) the proposal to \(proposal?.act ?? "").",
            detail: vote == "approve" ? "The last required approval carries it out." : nil,
            commands: [.init("approvals", command)], next: "/votes")
        return try await signaturePage(request)
    }

    /// The earliest deadline first.
    func openProposals(for caller: Caller) async throws -> [OpenProposal] {
        let state = node.engine.state
        let nowMs = ledgerTimeMs
        var open: [OpenProposal] = []
        for (id, proposal) in try state.proposals().sorted(by: { $0.1.deadlineMs < $1.1.deadlineMs }
        )
        where try proposal.standing == .pending && state.isOpen(proposal, atMs: nowMs) {
            let intent = try Intent(bytes: [UInt8](proposal.intent))
            let command: WireMembersCommand? = try? Contracts.command(intent.command)
            let isEtcd = if case .useEtcd = command?.command { true } else { false }
            let admitted: WireMemberDescription? =
                if intent.contract == "members", case .admit(let admit) = command?.command {
                    admit.member
                } else { nil }
            open.append(
                OpenProposal(
                    id: id, act: try await named(ActWords.text(intent, contracts: state.registry)),
                    proposer: try await title(of: proposal.proposer),
                    progress: try await progress(of: proposal),
                    isAwaited: try state.awaits(caller.person, proposal, atMs: nowMs),
                    isOwn: Identifier(proposal.proposer) == caller.person,
                    needsCheck: intent.contract == "members" && isEtcd,
                    restored: try restored(by: intent),
                    admitted: admitted.flatMap { Identifier($0.id) },
                    consequences: admitted.map(Self.consequences),
                    effects: try removalEffects(of: intent)))
        }
        return open
    }

    private static func consequences(ofAdmitting member: WireMemberDescription) -> String {
        let rights = MemberKind(rawValue: member.kind).map { "It \($0.rights). " } ?? ""
        let fingerprint = Digest.sha256([UInt8](member.authority))
        return rights + "It gets a vote. Its fingerprint begins with \(fingerprint.code)."
    }

    private func restored(by intent: Intent) throws -> Identifier? {
        guard intent.contract == "people" else { return nil }
        let command: WirePeopleCommand = try Contracts.command(intent.command)
        guard case .recover = command.command,
            let person = try command.person.flatMap(node.people.person)
        else { return nil }
        return person.entry.recovery(atMs: intent.notBeforeMs) == nil ? person.id : nil
    }

    private func progress(of proposal: WireProposalState) async throws -> String {
        var sentences: [String] = []
        for (verb, approves) in [("Approved", true), ("Rejected", false)] {
            var names: [String] = []
            for stamp in proposal.stamps where stamp.refusal.isEmpty == approves {
                names.append(try await title(of: stamp.person))
            }
            if !names.isEmpty { sentences.append("\(verb) by \(names.joined(separator: ", ")).") }
        }
        if proposal.hasPolicy {
            sentences.append("It also needs \(try SignaturePolicy(proposal.policy).text()).")
        }
        sentences.append("Open until \(FHIRTime.minute(Int64(clamping: proposal.deadlineMs))).")
        return sentences.joined(separator: " ")
    }

    /// Puts names in the place of the ids of members and people.
    func named(_ text: String) async throws -> String {
        var named: [String] = []
        for word in text.split(separator: " ").map(String.init) {
            let id = Identifier(hex: word)
            if let member = try id.flatMap(node.engine.state.member) {
                named.append(member.description_p.name)
            } else if let person = try id.flatMap(node.people.person) {
                let isOwn = person.member == node.identity.member
                let member = try await title(of: person.id.bytes)
                named.append(isOwn ? member : "\(word) of \(member)")
            } else {
                named.append(word)
            }
        }
        return named.joined(separator: " ")
    }

    /// The name of one of this member's people; of anybody else, their member's.
    private func title(of id: some Sequence<UInt8>) async throws -> String {
        guard let person = try Identifier(id).flatMap(node.people.person) else { return "Somebody" }
        if person.member == node.identity.member {
            return try await PeopleHandler(context).listed(person).name
        }
        return try node.engine.state.member(person.member)?.description_p.name ?? "Another member"
    }
}

import CairnKit

extension MemberKind {
    /// The choices of a form, each with what it settles.
    static var options: [Field.Option] {
        choices.map { ($0.rawValue, "\($0.title): \($0.rights)") }
    }

    var title: String { rawValue.prefix(1).uppercased() + rawValue.dropFirst() }

    /// What the kind lets a member do, to follow "It".
    var rights: String {
        switch self {
        case .hospital, .practice: "treats patients, and may break the glass for others' records"
        case .pharmacy: "dispenses prescriptions, and bills insurers"
        case .laboratory: "performs tests, and reports results"
        case .insurer: "issues policies, and decides and pays claims"
        case .manufacturer: "registers, ships and recalls packs"
        case .research: "proposes studies"
        case .unspecified: "has no rights of a kind"
        }
    }
}

/// The members of the network, and the way in for a new one: invitation, request and vote.
struct MemberHandler: RouteHandler {
    let context: RouteContext

    private var state: StateOverlay { node.engine.state.overlay }

    private var members: [PeerDirectory.Member] {
        get throws { try node.peers.members().filter { $0.until == nil } }
    }

    /// Whether this is the only member, and has not said its kind. It needs nobody's vote yet.
    private var owesKind: Bool {
        get throws {
            try members.count == 1
                && state.kind(of: node.identity.member) ?? .unspecified == .unspecified
        }
    }

    /// GET /members
    func memberList() async throws -> Response {
        try requireNoQuery()
        let requests = try await joinRequests()
        let rows: [[Cell]] = try members.map { member in
            let kind = try state.kind(of: member.id) ?? .unspecified
            return [
                .text(member.name), .text(kind == .unspecified ? "Not stated" : kind.title),
                .text(try CareProviders.include(member.id, state) ? "Yes" : "No"),
            ]
        }
        let canInvite = await handlers.configuration.peerURL() != nil
        let change = rows.count == 1 ? "/members/kind" : "/votes/new/kind"
        return await page(title: "Members") { html in
            html.element("p", [("class", "buttons")]) { html in
                if canInvite {
                    html.linkButton("Invite a member", "/members/invite", isPrimary: true)
                }
                html.linkButton("Set a member's kind", change)
            }
            html.section(
                "Asking to join", id: "requests", listing: requests,
                empty: canInvite
                    ? "An organisation that you invite appears here once it starts its node."
                    : "Only a member whose node has --peer-listen can invite. You get a vote.")
            html.section("In the network", id: "members") {
                $0.table(["Name", "Kind", "Care provider"], rows: rows)
            }
        }
    }

    /// Those who have answered this node's invitations, each with what it waits for.
    func joinRequests() async throws -> [WorkItem] {
        let requests = try node.invitations.requests()
        guard !requests.isEmpty else { return [] }
        let open = try await VoteHandler(context).openProposals(for: try caller)
        return requests.map { request in
            let detail = "Invited as \((request.kind ?? .unspecified).phrase)."
            guard let vote = open.first(where: { $0.admitted == request.member }) else {
                return WorkItem(
                    request.name, path: "/members/requests/\(request.member)", detail: detail,
                    badge: "Compare the fingerprint")
            }
            return WorkItem(
                request.name, path: "/votes", detail: "\(detail) \(vote.progress)",
                badge: "Waits for votes")
        }
    }

    /// GET and POST /members/invite
    func invite() async throws -> Response {
        try requireNoQuery()
        _ = try node.version(of: "members", least: MemberKind.membersVersion)
        // As in the API, a token is not enough.
        guard try call.session != nil || caller.tier == .ownKey else {
            throw NodeError(.forbidden, "a token cannot invite a member", hint: "log in")
        }
        guard let url = await handlers.configuration.peerURL() else {
            throw NodeError(
                .conflict, "this node does not listen for other members, so it cannot invite",
                hint: "ask a member whose node does, or start yours with --peer-listen HOST:PORT")
        }
        if try owesKind, call.head.method != .post {
            return try await ownKind(next: "/members/invite")
        }
        let fields = [
            Field("name", "Its name", isRequired: true, hint: "It cannot be changed afterwards."),
            Field(
                "kind", "What kind of organisation joins?", .radio(MemberKind.options),
                isRequired: true),
        ]
        let form = Form(
            "Invite a member", action: call.path, fields: fields, button: "Create the invitation",
            cancel: "/members")
        return try await answer(form: form) { values in
            let kind = try Self.kind(in: values)
            guard let name = values["name"], MemberName(name) != nil else {
                throw FormError("name", "Use a shorter name, without tabs.")
            }
            guard try !isTaken(name) else { throw FormError("name", "A member has this name.") }
            let quoted = name.replacing("'", with: #"'\''"#)
            let link = "\(url)#\(try node.invitations.make(kind).text)"
            let untilMs = Int64(clamping: clock() + Invitations.lifetimeMs)
            return await page(title: "Invitation for \(name)", kind: "form") { html in
                html.styleSheet("people.css")
                html.element(
                    "p",
                    "Send their administrator this command, which is shown only now. It starts "
                        + "their node. For real use, they add options for HTTPS and a backup.")
                html.element(
                    "code", [("id", "invitation"), ("class", "copied"), ("dir", "ltr")],
                    "cairn serve --data ./data --member='\(quoted)' --join '\(link)'")
                html.facts([("Valid until", Local.minute(untilMs))])
                html.buttonRow("See who asks to join", "/members", isPrimary: true)
            }
        }
    }

    /// GET and POST /members/requests/{id}
    func admit() async throws -> Response {
        try requireNoQuery()
        let request = try joinRequest()
        let kind = request.kind ?? .unspecified
        let isNameTaken = try isTaken(request.name)
        let field = Field(
            "compared", "Their administrator has read me the same fingerprint", .checkbox,
            isRequired: true)
        let form = Form(
            "Admit \(request.name)", action: call.path, fields: [field], button: "Continue",
            cancel: "/members"
        ) { html in
            html.styleSheet("people.css")
            html.paragraph(
                "It was invited as \(kind.phrase): it \(kind.rights). Its first administrator "
                    + "also gets the role \(words([kind.staffRole.rawValue])).", style: "lead")
            if isNameTaken { html.paragraph("A member has this name already.", style: "alert") }
            html.element(
                "p",
                "Anyone with the invitation could have sent this request. Call their "
                    + "administrator, whose node shows a fingerprint after “authority”.")
            html.element(
                "code", [("id", "fingerprint"), ("class", "copied")],
                "\(request.authorityFingerprint)")
            html.element("div", [("class", "buttons")]) {
                $0.postButton("It differs: decline", action: call.path + "/decline")
            }
        }
        return try await answer(form: form) { _ in
            var command = WireMembersCommand()
            command.admit = try Contracts.command(request.admit) as WireAdmitMember
            if request.kind == nil { command.admit = command.admit.with(.unspecified) }
            return try await VoteHandler(context).proposalPage(
                form.title, Wire.encode(command), version: MemberKind.membersVersion,
                next: "/members")
        }
    }

    /// POST /members/requests/{id}/decline
    func decline() throws -> Response {
        try requireNoQuery()
        try node.invitations.withdraw(try joinRequest().member)
        return .saved(next: "/members")
    }

    /// GET and POST /members/kind: the founder, while it is alone, settles its kind as an
    /// admission would, with its administrator's role.
    func ownKind(next: String = "/members") async throws -> Response {
        try requireNoQuery()
        guard try members.count == 1 else {
            throw NodeError(
                .conflict, "other members have joined, so a kind is set by their vote",
                hint: "choose Set a member's kind under Votes")
        }
        let fields = [
            Field(
                "kind", "What kind of organisation is yours?", .radio(MemberKind.options),
                isRequired: true, hint: "Once others have joined, a change needs their vote."),
            Field("next", "Next page", .hidden, initial: next),
        ]
        let form = Form(
            "Your organisation", action: "/members/kind", fields: fields, button: "Continue",
            cancel: "/members")
        return try await answer(form: form) { values in
            let kind = try Self.kind(in: values)
            let former = try state.kind(of: node.identity.member)
            guard kind != former else { throw FormError("kind", "This is its kind already.") }
            let (sentence, changes) = try roleChanges(from: former?.staffRole, to: kind.staffRole)
            let version = try node.version(of: "members", least: MemberKind.membersVersion)
            let command = Act.setKind(kind, of: node.identity.member)
            return try await signaturePage(
                SignatureRequest(
                    title: form.title,
                    sentence: "List this organisation as \(kind.phrase).\(sentence)",
                    detail: "It \(kind.rights).",
                    commands: [.init("members", version: version, command)]
                        + changes.map(PeopleHandler(context).command),
                    next: values["next"] == "/members/invite" ? "/members/invite" : "/members"))
        }
    }

    /// Gives the caller the new kind's role in place of the one that came with the former kind.
    private func roleChanges(from former: Role?, to role: Role) throws -> (String, [PeopleCommand])
    {
        let caller = try caller
        guard let former, former != role, caller.holds(former) else { return ("", []) }
        let revoke = PeopleCommand.revokeRole(person: caller.person, role: former.rawValue)
        let grant = PeopleCommand.grantRole(person: caller.person, role: role.rawValue)
        return (
            " Hold the role \(words([role.rawValue])) in place of \(words([former.rawValue])).",
            caller.holds(role) ? [revoke] : [grant, revoke]
        )
    }

    private func isTaken(_ name: String) throws -> Bool {
        try members.contains { $0.name.lowercased() == name.lowercased() }
    }

    private func joinRequest() throws -> Invitations.Request {
        let requests = try node.invitations.requests()
        guard let request = requests.first(where: { "\($0.member)" == call.argument(0) }) else {
            throw NodeError(
                .notFound, "this join request was admitted or declined", hint: "see Members")
        }
        return request
    }

    static func kind(in values: FormValues) throws -> MemberKind {
        guard let kind = values["kind"].flatMap(MemberKind.init(rawValue:)) else {
            throw FormError("kind", "Choose a listed option.")
        }
        return kind
    }
}

import CairnKit

/// The pages under /setup.
struct SetupPages: RouteHandler {
    let context: RouteContext

    private static let commandsNote =
        "Run commands on the node's machine, as its user. Replace the words in capitals."

    func checklist() async throws -> Response {
        try requireNoQuery()
        let steps = try await Checklist(context).steps()
        let needed = steps.filter { !$0.isOptional && $0.check.status != .skipped }
        let open = needed.filter(\.check.needsAttention)
        let next = open.first { $0.link != nil }
        let isAlone = handlers.isLoneMember
        return await page(title: "Set up your organisation") { html in
            html.styleSheet("setup.css")
            html.paragraph(
                "\(needed.count - open.count) of \(needed.count) required steps done.",
                style: "lead")
            html.paragraph(Self.commandsNote, style: "quiet")
            if isAlone { Self.joining(&html) }
            html.element("ol", [("class", "checklist")]) { html in
                for step in steps {
                    let words = (passed: "Done", failed: step.isOptional ? "Optional" : "To do")
                    html.item(step, words, isNext: step.title == next?.title)
                }
            }
            html.element("p", [("class", "buttons")]) { html in
                html.linkButton("Check this node", "/setup/checks")
                // The navigation has these once there is another member.
                guard isAlone else { return }
                html.linkButton("Members", "/members")
                html.linkButton("Network", "/network")
                html.linkButton("Votes", "/votes")
                html.linkButton("Private channels", "/ledgers")
            }
        }
    }

    /// This section comes first, because joining a network starts again from an empty folder.
    private static func joining(_ html: inout HTML) {
        html.element("details", [("id", "joining")]) { html in
            html.element("summary", "Invited to an existing network? Join it first")
            html.element(
                "p",
                "This node has founded its own network. Stop it, and start one in a new folder. "
                    + "Nothing that you set up here is carried over.")
            html.command("cairn serve --data FOLDER --member 'NAME' --join 'INVITATION'")
        }
    }

    func checks() async throws -> Response {
        try requireNoQuery()
        let checks = await Doctor(context: context).all()
        return await page(title: "Node checks") { html in
            html.styleSheet("setup.css")
            html.paragraph(Self.commandsNote, style: "quiet")
            html.element("ul", [("class", "checklist")]) { html in
                for check in checks {
                    let title =
                        ["tls": "TLS", "etcd": "etcd"][check.name]
                        ?? check.name.prefix(1).uppercased() + check.name.dropFirst()
                    html.item(.init(title: title, check: check), ("Passed", "Failed"))
                }
            }
            if call.caller?.holds(.administrator) == true {
                html.buttonRow("Back to the checklist", "/setup")
            }
        }
    }

    /// Nobody enrolled the first administrator, so nobody gave their name.
    func introduce() async throws -> Response {
        try requireNoQuery()
        let form = Form(
            "Add your own name", action: "/setup/introduction",
            fields: [Field("name", "Name", isRequired: true)], cancel: "/setup")
        return try await answer(form: form) { values in
            guard try Checklist(context).introduction().status == .failed else {
                throw FormError(nil, "You have a name already, or no role that shows one.")
            }
            let identifier = JSONObject.identifier(Records.personSystem, "\(try caller.person)")
            let name = JSONObject(["text": values["name"]])
            let members = JSONObject(["identifier": [identifier], "active": true, "name": [name]])
            try await save([.creating("Practitioner", members)], values)
            return .saved(next: "/setup")
        }
    }

    func chooseReaders() async throws -> Response {
        try requireNoQuery()
        let options: [Field.Option] = [
            (
                "team",
                "Those named in a visit, appointment or order, and clinicians who give a reason"
            ),
            (
                "consent",
                "Only staff to whom the patient consents"
            ),
            ("all", "Every doctor and nurse"),
        ]
        let field = Field(
            "readers", "Who sees sensitive records?", .radio(options), isRequired: true,
            hint: "In an emergency, any clinician can break the glass.", initial: "team")
        let form = Form(
            "Sensitive records", action: call.path, fields: [field], button: "Continue",
            cancel: "/setup")
        return try await answer(form: form) { values in
            guard try caller.holds(.privacyOfficer) else {
                throw FormError(
                    nil,
                    "A privacy officer decides this. Send them this page, or grant that "
                        + "role under People."
                )
            }
            var policy = try records.state.accessPolicy(of: node.identity.member)
            switch values["readers"] {
            case "team": policy.needsRelationship = true
            case "consent": policy.restricted = Choice<Sensitivity>.all.bits
            default:
                policy.needsRelationship = false
                policy.restricted = 0
            }
            let answer = options.first { $0.value == values["readers"] }?.label ?? ""
            return try await signaturePage(
                SignatureRequest(
                    title: form.title, sentence: "Who sees sensitive records? \(answer).",
                    commands: [.init("basis", ConsentContractCommand.policy(policy).bytes)],
                    next: caller.holds(.administrator) ? "/setup" : "/home"))
        }
    }

    func nameMember() async throws -> Response {
        try requireNoQuery()
        guard try MemberName.canChange(records.state.overlay) else {
            throw NodeError(
                .conflict, "the organisation's name cannot be changed",
                hint: "only a network's sole member can, once this release's contracts are active")
        }
        let field = Field(
            "name", "Name", isRequired: true, hint: "As patients and other members know it.")
        let form = Form(
            "Name the organisation", action: "/setup/name", fields: [field], button: "Continue",
            cancel: "/setup")
        return try await answer(form: form) { values in
            guard let text = values["name"], let name = MemberName(text) else {
                throw FormError("name", "Use a shorter name, without tabs.")
            }
            return try await signaturePage(
                SignatureRequest(
                    title: form.title, sentence: "Name this organisation “\(text)”.",
                    detail: "You can change the name until another member joins. Offline proofs "
                        + "keep the name under which the network was founded.",
                    commands: [.init(LedgerSettings.name.rawValue, name.bytes)],
                    next: "/setup"))
        }
    }
}

extension HTML {
    mutating func command(_ line: String) {
        element("code", [("class", "command"), ("dir", "ltr")], line)
    }

    fileprivate mutating func item(
        _ step: Checklist.Step, _ words: (passed: String, failed: String), isNext: Bool = false
    ) {
        let check = step.check
        let badge =
            switch check.status {
            case .passed: words.passed
            case .failed: words.failed
            case .unknown: "Could not check"
            case .skipped: "Does not apply"
            }
        let style = check.needsAttention && !step.isOptional ? "badge due" : "badge"
        element("li", [("id", "step-\(check.name)"), ("class", check.status.rawValue)]) { html in
            html.element("h2") { html in
                html.text(step.title + " ")
                html.element("span", [("class", style)], badge)
            }
            html.element("p", check.finding + (check.remedy.map { " " + $0 } ?? ""))
            if let link = step.link { html.buttonRow(link.label, link.path, isPrimary: isNext) }
            if let command = check.command { html.command(command) }
        }
    }
}

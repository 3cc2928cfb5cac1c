import CairnKit
import Governance
import Portal

/// Creates an invitation, and shows or mails its link.
extension AccountHandler {
    /// GET and POST /accounts/{id}/invite: a link for somebody who is on the ledger.
    func inviteAccount() async throws -> Response {
        let account = try await account()
        try requireManaging(account)
        let person = try account.activePerson()
        let hasPlan = person.entry.recovery(atMs: clock()) != nil
        if hasPlan { try requireRemovablePlan(of: person, account) }
        let isFirst = account.chart == nil && !account.hadKey
        try account.requireLiving(node.access)
        if !isFirst {
            try requireStaffSignatures()
            try requireSigners(for: account)
        }
        if hasPlan { return try await removePlan(of: person, account) }
        return try await invite(
            isFirst ? localized("Invite a member of staff") : localized("Restore access"),
            name: account.name,
            chart: account.chart, email: account.email
        ) { _ in Invitation(person: person.id, purpose: isFirst ? .staff : .restoration) }
    }

    /// Colleagues may cosign for staff, but only administrators make their links.
    func requireManaging(_ account: Account) throws {
        guard account.chart == nil, !holds([.administrator]) else { return }
        throw NodeError(
            .forbidden, translatable("only an administrator manages the accounts of staff"),
            hint: translatable("ask an administrator"))
    }

    func requireStaffSignatures() throws {
        let isActive = try node.engine.state.contracts().contracts.contains {
            $0.name == Contracts.Name.people.rawValue && $0.newest >= StaffSignatures.version
        }
        guard !isActive else { return }
        throw NodeError(
            .conflict, "this needs version \(StaffSignatures.version) of the people contract",
            hint: translatable("upgrade every member's node, then run cairn network activate"))
    }

    /// The form of any invitation.
    ///
    /// - Parameter email: the address on record.
    func invite(
        _ title: String, name: String, chart: PatientChart?, email: String?, fields: [Field] = [],
        make: (FormValues) async throws -> Invitation
    ) async throws -> Response {
        if chart != nil { try requireStaffSignatures() }
        // Without a date of birth, nothing would stop a stranger from using the link up.
        let isMailable = chart == nil || chart?.birthDate != nil
        let server = isMailable ? try services[Invitations.self].permittedServer : nil
        let form = Form(
            title, action: call.path,
            fields: fields + (server == nil ? [] : InvitationMail.fields(email)),
            button: localized("Create invitation"), cancel: chart?.path ?? "/people"
        ) { html in
            html.paragraph(
                localized(
                    """
                    This creates a link and a QR code with which \(name) makes a passkey. \
                    The passkey opens nothing until staff have entered the code that their \
                    device shows.
                    """),
                style: "lead")
            guard !isMailable else { return }
            html.element(
                "p", localized("The chart has no full date of birth, so invite them in person."))
        }
        return try await answer(form: form) { values in
            let address = server == nil ? nil : try InvitationMail.address(in: values)
            if let address, "\(address)".lowercased() != email?.lowercased() {
                let warning = localized(
                    "\(address) is not the address on record. Check each letter.")
                if let page = await confirmation(of: [warning], form, values) { return page }
            }
            var invitation = try await make(values)
            invitation.patient = chart?.row.record
            invitation.birthDate = chart?.birthDate
            invitation.email = address?.description
            let link = try await issue(&invitation)
            if invitation.usesAccount { return .saved(next: invitation.path) }
            guard let server, let address else { return await show(invitation, link) }
            do {
                try await InvitationMail(
                    link: link, isForChart: chart != nil, sender: try node.memberName,
                    sentMs: clock()
                )
                .send(to: address, values, through: server)
            } catch {
                try await withdraw(invitation.person)
                throw error
            }
            return .saved(next: invitation.path)
        }
    }

    /// Stores an invitation in place of the person's last one, and returns its link.
    private func issue(_ invitation: inout Invitation) async throws -> String {
        let secret = "\(Identifier.random())"
        invitation.digest = .sha256(Array(secret.utf8))
        if invitation.patient != nil, let code = Acceptance.code(in: secret) {
            invitation.homeKey = Invitations.key(
                Acceptance.digest(of: code, at: node.identity.member))
        }
        invitation.untilMs =
            clock()
            + (invitation.purpose == .restoration
                ? Invitation.restorationMs : Roster.waitingMs)
        try await store.put(invitation)
        if invitation.patient == nil {
            try services[Roster.self].change(invitation.person) { $0.invitation = nil }
        }
        // Passkeys need a host name. Browsers do not send the URL fragment to the server.
        let origin = call.origin.replacing("//127.0.0.1:", with: "//localhost:")
        return "\(origin)/invitations/\(invitation.person)#invitation=\(secret)"
    }

    /// The invited person looks at this page, so it has no banner and no date of birth.
    private func show(_ invitation: Invitation, _ link: String) async -> Response {
        var anonymous = call
        anonymous.arguments = []
        let context = RouteContext(handlers, anonymous)
        return await context.page(title: localized("Invitation"), kind: "form") { html in
            html.styleSheet("accounts.css")
            html.element(
                "p",
                localized("Let them scan this code, or send them the link. It is shown only now."))
            html.element("div", [("class", "invitation")]) { html in
                html.qrCode(link, label: localized("Invitation"))
                html.element("code", [("id", "invitation")], link)
            }
            if invitation.homeKey != nil, let code = Acceptance.code(in: link) {
                html.element(
                    "p",
                    localized(
                        """
                        If they have an account at another provider, they enter this code there \
                        under Sharing instead, and keep one login.
                        """))
                let groups = stride(from: 0, to: code.count, by: 4).map {
                    code.dropFirst($0).prefix(4)
                }
                html.element(
                    "p", [("id", "home-code"), ("dir", "ltr")], groups.joined(separator: "-"))
            }
            if !link.hasPrefix("https:") {
                html.paragraph(
                    localized(
                        """
                        Passkeys on other devices need HTTPS. Until this node has a \
                        certificate, open the link on its own computer.
                        """), style: "quiet")
            }
            html.facts([
                (localized("Valid until"), Local.minute(Int64(clamping: invitation.untilMs)))
            ])
            writeNextStep(invitation, &html)
        }
    }
}

extension CairnNode {
    /// The name of the node's own member.
    var memberName: String {
        get throws { try engine.state.member(identity.member)?.description_p.name ?? "" }
    }
}

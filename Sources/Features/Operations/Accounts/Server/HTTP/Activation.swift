import CairnKit
import Governance
import Portal

/// Staff enter the code from the invited person's device, and sign for its passkey.
extension AccountHandler {
    /// GET and POST /accounts/{id}
    func accountPage() async throws -> Response {
        let account = try await account()
        if call.head.method == .post {
            if account.invitation?.usesAccount == true { return try await confirmWard(account) }
            return try await answer(form: codeForm(account.path)) {
                try await prepareSignature(account, $0)
            }
        }
        guard let invitation = account.invitation else {
            return .redirect("\(account.path)/invite")
        }
        let state = invitation.state(atMs: clock())
        let proposal = try proposal(for: invitation)
        let signers = try await names(of: proposal?.signers ?? invitation.signers)
        let origin = try origin(of: invitation)
        let needsClinician =
            try invitation.purpose != .restoration && account.chart != nil && account.person != nil
            && !mayOpenChart(invitation)
        return await page(title: localized("Account of \(account.name)"), kind: "form") { html in
            html.element(
                "p", [("class", "lead"), ("id", state == .activated ? "active" : "progress")],
                invitation.sentence(atMs: clock()))
            if let origin, state.isOpen {
                html.paragraph(origin, style: invitation.home?.otherName == nil ? "" : "alert")
            }
            let until = Local.minute(Int64(clamping: invitation.untilMs))
            html.facts([
                (localized("Mailed to"), invitation.email),
                (localized("Valid until"), state.isOpen ? until : nil),
                (localized("Signed by"), Local.list(signers)),
            ])
            if state.isOpen, proposal?.isAwaited == false {
                html.element(
                    "p", [("id", "second")],
                    localized("A second member of staff must now sign, from their home page."))
                html.element(
                    "p",
                    account.chart == nil
                        ? localized("One of the two must be an administrator.")
                        : localized("One of the two must be a practitioner or nurse."))
            } else if state.isOpen, needsClinician {
                html.element(
                    "p",
                    localized(
                        "A practitioner or nurse must now enter the code, from their home page."))
            } else if state.isOpen {
                writeNextStep(invitation, &html)
            }
            html.element("div", [("class", "buttons")]) { html in
                if state.isOpen {
                    html.postButton(localized("Withdraw"), action: "\(account.path)/withdraw")
                }
                if let chart = account.chart {
                    html.linkButton(localized("Online access"), chart.path)
                } else if holds([.administrator]) {
                    html.linkButton(
                        account.hadKey ? localized("Restore access") : localized("New link"),
                        "\(account.path)/invite")
                    html.linkButton(localized("Roles and keys"), "/people/\(account.id)")
                }
            }
        }
    }

    /// Whose chart an invitation was accepted for at another member, for staff to compare.
    private func origin(of invitation: Invitation) throws -> String? {
        guard let home = invitation.home else { return nil }
        let member = try Accounts(node: node).memberName(home.member)
        let name = home.otherName ?? localized("a patient of the same name")
        let patient = localized("\(name) (born \(home.birthDate))")
        let sentence = localized(
            "The records will appear in the account for \(patient) at \(member).")
        return home.otherName == nil
            ? sentence : sentence + " " + localized("The name differs. Check who this is.")
    }

    func writeNextStep(_ invitation: Invitation, _ html: inout HTML) {
        guard maySign(invitation) else {
            return html.element("p", localized("Your colleagues find this on their home page."))
        }
        guard invitation.usesAccount else { return codeForm(invitation.path).write(&html) }
        for sentence in invitation.guardian?.sentences ?? [] { html.element("p", sentence) }
        html.element("p", localized("You confirm that you have checked who they are."))
        html.postButton(localized("Add to their account"), action: invitation.path, isPrimary: true)
    }

    func maySign(_ invitation: Invitation) -> Bool {
        switch invitation.purpose {
        case _ where invitation.usesAccount: mayConfirmWard(invitation)
        case .patient, .guardian: holds(AccountsFeature.inviters)
        case .staff: holds([.administrator])
        case .restoration: invitation.person != call.caller?.person
        }
    }

    private func codeForm(_ path: String) -> Form {
        let field = Field(
            "code", localized("Code on their device"), isRequired: true,
            hint: localized(
                """
                Get it from the person yourself: face to face, or by calling the \
                number on record.
                """))
        return Form(
            localized("Activate a passkey"), action: path, fields: [field],
            button: localized("Continue"))
    }

    /// The key of an invitation, if the caller may sign for it and has entered its code.
    private func confirmedKey(of invitation: Invitation?, _ values: FormValues) throws -> PublicKey
    {
        guard let invitation, invitation.state(atMs: clock()) == .answered,
            let key = invitation.key
        else {
            throw FormError(
                nil, invitation?.sentence(atMs: clock()) ?? localized("Nobody is invited."))
        }
        guard maySign(invitation) else {
            throw NodeError(
                .forbidden, translatable("you may not sign for this passkey"),
                hint: translatable("ask a practitioner or nurse or, for staff, an administrator"))
        }
        let digits = (values["code"] ?? "").compactMap(\.wholeNumberValue).map { "\($0)" }
        guard digits.joined() == invitation.code else {
            throw FormError(
                "code",
                localized(
                    """
                    This is not the code. If their device shows none, somebody else has \
                    used the link: withdraw the invitation.
                    """))
        }
        return key
    }

    private func prepareSignature(_ account: Account, _ values: FormValues) async throws -> Response
    {
        let key = try confirmedKey(of: account.invitation, values)
        // The signature may have reached the ledger without the request that follows it.
        guard let invitation = account.invitation, try node.engine.state.keyState(key.id) == nil
        else { return try await finish(account, values) }
        try account.requireLiving(node.access)
        let sentence: String
        var details = [localized("You confirm that you have checked who they are.")]
        switch invitation.purpose {
        case .patient, .guardian:
            if let chart = account.chart { try requireInvitable(chart, as: invitation.purpose) }
            sentence = localized("Give online access to \(account.name).")
            details += invitation.guardian?.sentences ?? []
        case .staff:
            guard !account.hadKey else {
                throw FormError(
                    nil, localized("They have got another key since. Restore access instead."))
            }
            sentence = localized("Activate the passkey of \(account.name).")
        case .restoration:
            sentence = localized("Restore the access of \(account.name) with a new passkey.")
            details.append(
                localized(
                    "It takes two signatures. Both stay on the ledger, and the person is told."))
            details.append(localized("All their earlier keys and sessions end."))
            if account.person?.entry.vouched.isEmpty == false {
                details.append(
                    localized(
                        "Other members must vouch again for attributes that neither signer has."))
            }
        }
        if let origin = try origin(of: invitation) { details.insert(origin, at: 0) }
        return try await signaturePage(
            SignatureRequest(
                title: localized("Activate a passkey"), sentence: sentence,
                detail: details.joined(separator: " "), commands: [try command(invitation, key)],
                followUp: .init(
                    "\(account.path)/finish", fields: [("code", invitation.code ?? "")]),
                next: account.path))
    }

    /// POST /accounts/{id}/finish
    func finishActivation() async throws -> Response {
        do {
            return try await finish(try await account(), try await FormValues(call))
        } catch let error as FormError {
            throw NodeError(.conflict, error.sentence)
        }
    }

    /// Opens the chart once the ledger has the key. The update excludes a concurrent withdrawal.
    private func finish(_ account: Account, _ values: FormValues) async throws -> Response {
        let result = try await store.update("\(account.id)") { stored in
            let key = try confirmedKey(of: stored, values)
            guard var invitation = stored else { return nil }
            guard let person = try node.people.person(account.id),
                person.keys.contains(where: { $0.id == key.id })
            else {
                guard let proposal = try proposal(for: invitation) else {
                    throw FormError(
                        nil, localized("The ledger does not have this passkey for this person."))
                }
                invitation.signers = proposal.signers
                return invitation
            }
            if invitation.purpose == .staff, let email = invitation.email {
                try services[Roster.self].change(account.id) { $0.email = email }
            } else if invitation.purpose != .restoration, let chart = account.chart {
                guard try mayOpenChart(invitation) else {
                    let signer = try caller.person
                    if !invitation.signers.contains(signer) { invitation.signers.append(signer) }
                    return invitation
                }
                try await link(person, to: chart, by: invitation)
            }
            if invitation.home != nil {
                // If this fails, the holder's own "Sign and connect" does the same.
                await FailureLog.attempt("connecting an account") {
                    try await Accounts(node: node).connect(linkedBy: key.id)
                }
            }
            invitation.activate(by: try caller.person)
            return invitation
        }
        if result?.progress == .activated, result?.purpose != .restoration {
            try await notify(account.chart?.json, .given, account: account.id)
        }
        return .saved(next: account.path)
    }

    /// The ledger lets any administrator enrol a patient alone, but the account reads the whole
    /// chart. So a clinician must take part, and comes last after an administrator who is none.
    private func mayOpenChart(_ invitation: Invitation) throws -> Bool {
        let clinicians: Set<Role> = [.practitioner, .nurse]
        return try holds(clinicians)
            || !holds([.administrator])
                && invitation.signers.compactMap(node.people.person).contains {
                    !$0.knownRoles.isDisjoint(with: clinicians)
                }
    }

    private func link(
        _ person: PeopleDirectory.Person, to chart: PatientChart, by invitation: Invitation
    ) async throws {
        // Whoever saw the link knows the id, and could have enrolled it with a key of their own.
        guard person.keys.count == 1, person.roles == [invitation.purpose.rawValue] else {
            throw FormError(
                nil, localized("This account has other keys or roles. Withdraw the invitation."))
        }
        let type = invitation.guardian == nil ? "Patient" : "RelatedPerson"
        guard try records.resources(type, ofPerson: person.id).isEmpty else { return }
        try await open(chart, to: invitation)
    }

    /// POST /accounts/{id}/withdraw
    func withdrawInvitation() async throws -> Response {
        let account = try await account()
        try await withdraw(account.id)
        guard let proposal = try account.invitation.flatMap(proposal), proposal.isOwn else {
            return .saved(next: account.path)
        }
        return try await signaturePage(
            SignatureRequest(
                title: localized("Withdraw"),
                sentence: localized("Withdraw the invitation of \(account.name)."),
                detail: localized(
                    "The link no longer works. This also cancels the first signature."),
                commands: [.init("approvals", Act.refuse(proposal.id, reason: "withdrawn"))],
                next: account.path))
    }
}

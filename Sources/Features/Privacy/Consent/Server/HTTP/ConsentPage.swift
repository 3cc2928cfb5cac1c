package import CairnKit
package import Directory

/// GET /patients/{id}/consents: a patient's consents and objections, and the form to add one.
extension ConsentHandler {
    func patientPage() async throws -> Response {
        try requireNoQuery()
        let patient = try call.resourceID(0)
        let person = try handlers.ledgerPerson(call)
        let reader = try reader
        let row = try reader.lookup.named(patient, type: "Patient")
        let passes = try await node.access.foreignConsents(of: row, for: reader)
        let known = try await node.access.consents.all(of: patient, for: person.id, as: reader)
        let members = try node.peers.members()
        let choices = try await node.access.careDirectory.choices()
        let stamping = try Stamping(person, node)
        // Staff record a patient's decision before a witness, which takes two signatures.
        let speaks = [Role.patient, .guardian].contains { person.knownRoles.contains($0) }
        let offline = ConsentWords.whileOffline(node)
        let systems = try await ConsentWords.treatmentSystems(node)
        let page = await page(title: localized("Consent"), kind: "consents")
        return Response.page(
            page.html { html in
                html.element("h1", localized("Who may see these records"))
                html.paragraph(
                    offline
                        ?? localized(
                            """
                            Changes take effect immediately. If you forbid access, the only \
                            exceptions are emergencies, legal duties, and orders with their results.
                            """
                        ),
                    style: "lead")
                if let systems { html.element("p", systems) }
                html.element("ul", [("id", "known")]) { html in
                    for pass in passes { pass.write(&html, withButton: speaks) }
                    for consent in known {
                        html.element("li") { html in
                            html.text(
                                ConsentWords.sentence(consent.draft, members, choices)
                                    + ConsentWords.speaker(consent) + " ")
                            guard speaks else { return }
                            html.element(
                                "button",
                                [
                                    ("type", "button"), ("class", "plain"),
                                    ("data-end", "\(consent.id)"),
                                ], localized("Withdraw"))
                        }
                    }
                }
                if known.isEmpty, passes.isEmpty {
                    html.element("p", localized("There are no consent rules yet."))
                }
                guard speaks else { return }
                if !known.isEmpty { html.paragraph(ConsentWords.end, style: "quiet") }
                ConsentForm.write(
                    &html, patient: patient, choices,
                    members: members.filter { $0.until == nil }, own: node.identity.member)
                stamping.write(&html)
                html.script("consents.js")
            })
    }
}

/// Where a patient says who may see their records. More can be said with `cairn consent`.
enum ConsentForm {
    static func write(
        _ html: inout HTML, patient: String, _ choices: [CareDirectory.Grantee],
        members: [PeerDirectory.Member], own: Identifier
    ) {
        // This node's own member comes first.
        let members = (members.filter { $0.id == own } + members.filter { $0.id != own })
            .map { ("\($0.id)", $0.name) }
        let roles = Permissions.authors.map(\.rawValue).sorted()
        html.element(
            "form", [("id", "consent"), ("class", "stack"), ("data-patient", patient)]
        ) { html in
            html.select(
                localized("I"), "type",
                [("permit", localized("permit")), ("deny", localized("forbid"))])
            html.select(
                localized("these people"), "role",
                [("", localized("everybody"))] + roles.map { ($0, ConsentWords.role($0)) }
                    + choices.map { ($0.value, $0.name + ($0.place.map { ", \($0)" } ?? "")) })
            html.select(localized("of", context: "people of a provider"), "member", members)
            html.input(
                localized("to see my records, until (optional)"),
                [("name", "until"), ("type", "date")])
            html.element("button", [("class", "first")], localized("Sign and save"))
            html.element("p", [("role", "status"), ("id", "state")], "")
        }
    }
}

/// Describes a consent in a sentence, which at least mentions every restriction.
package enum ConsentWords {
    /// The notice shown before somebody withdraws a consent or objection.
    package static var end: String {
        localized(
            """
            A rule that you withdraw ends immediately, and copies that another member received \
            under it are destroyed. Anything already read, printed or copied into another record \
            remains.
            """
        )
    }

    /// What a patient can change at a site that is offline; `nil` while it is online.
    package static func whileOffline(_ node: CairnNode) -> String? {
        guard node.outbox.status.offlineSinceMs != nil else { return nil }
        return localized(
            """
            While this site is offline, you can only block access or withdraw a consent. That \
            applies here at once, and at other providers when the connection is back.
            """)
    }

    /// The outside systems that an objection to exports does not stop; `nil` if there are none.
    package static func treatmentSystems(_ node: CairnNode) async throws -> String? {
        var names = [String]()
        for policy in node.services.all((any ReceiverPolicy).self) {
            names += try await policy.treatmentSystems()
        }
        guard !names.isEmpty else { return nil }
        return localized(
            """
            These systems are part of your treatment here, and get your records even if you \
            forbid exports: \(Local.list(names)).
            """)
    }

    /// A role's code, or a department, in words.
    package static func role(_ code: String) -> String {
        Role(rawValue: code)?.localizedName ?? code.replacing("-", with: " ")
    }

    /// Who said it, where it was not the patient.
    package static func speaker(_ consent: Consents.Known) -> String {
        switch (Capacity(rawValue: consent.basis.opened.capacity), consent.draft.legal) {
        case _ where consent.isVoid: " " + localized("No longer in effect: its key was stolen.")
        case (.guardian, "prn"), (.guardian, "mth"), (.guardian, "fth"):
            " " + localized("Signed by a parent.")
        case (.guardian, "guard"), (.guardian, ""): " " + localized("Signed by a guardian.")
        case (.guardian, _): " " + localized("Signed under a power of attorney.")
        case (.witnessed, _): " " + localized("Recorded by two staff members.")
        default: ""
        }
    }

    /// Who may see the records, or may not.
    ///
    /// - Parameter choices: what people and teams are called.
    package static func sentence(
        _ draft: ConsentDraft, _ members: [PeerDirectory.Member],
        _ choices: [CareDirectory.Grantee]
    ) -> String {
        let provision = draft.provision
        let member = members.first { $0.id == draft.grantee }?.name ?? localized("this member")
        if draft.portalToken != nil {
            return localized(
                "Whoever signed this rule sees them in their own account at \(member).")
        }
        let who = who(provision.whom, choices)
        let rule =
            switch (provision.whom == .everyone(true), draft.forbids) {
            case (true, true): localized("Everybody, at every member, may not see them")
            case (true, false): localized("Everybody, at every member, may see them")
            case (false, true): localized("\(who) at \(member) may not see them")
            case (false, false): localized("\(who) at \(member) may see them")
            }
        var clauses = [rule]
        if provision.purposes == ["etreat", "treat"] {
            clauses.append(localized("for treatment"))
        } else if !provision.purposes.isEmpty {
            let purposes = Local.joined(provision.purposes.map(purpose))
            clauses.append(localized("for \(purposes)", context: "purpose"))
        }
        if !provision.sensitivity.isEmpty {
            let labels =
                provision.sensitivity == Choice<Sensitivity>.all.codes
                ? localized("sensitive") : codes(provision.sensitivity)
            clauses.append(
                draft.forbids
                    ? localized("if they are labelled \(labels)")
                    : localized("including those labelled \(labels)"))
        }
        if draft.isOfSome { clauses.append(localized("limited to selected records")) }
        if provision.dataFromMs != 0 || provision.dataUntilMs != 0 {
            clauses.append(localized("limited to records from a certain period"))
        }
        if draft.hasExceptions { clauses.append(localized("with exceptions")) }
        if !draft.untouched.isEmpty {
            clauses.append(localized("not covering records labelled \(codes(draft.untouched))"))
        }
        // These are calendar days, which no zone moves.
        func day(_ ms: UInt64) -> String { Local.date(FHIRTime.date(Int64(clamping: ms))) }
        if draft.fromMs != 0 {
            clauses.append(localized("from \(day(draft.fromMs))", context: "date"))
        }
        if draft.untilMs != 0 {
            clauses.append(localized("until \(day(draft.untilMs))"))
        }
        return Local.joined(clauses) + "."
    }

    private static func who(
        _ whom: WireTermsProvision.OneOf_Whom?, _ choices: [CareDirectory.Grantee]
    ) -> String {
        func name(_ kind: String, _ id: some Collection<UInt8>) -> String? {
            choices.first { $0.value.hasPrefix("\(kind):\(Hex.encode(id))") }?.name
        }
        return switch whom {
        case .person(let id): name("person", id) ?? localized("Person \(Hex.encode(id))")
        case .role(let role): localized("Everybody with the role \(Self.role(role))")
        case .attribute(let attribute): localized("Everybody with \(attribute)")
        case .team(let id): name("team", id) ?? localized("Care team \(Hex.encode(id))")
        case .everyone, nil: localized("Everybody")
        }
    }

    private static func purpose(_ code: String) -> String {
        switch PurposeOfUse(rawValue: code) {
        case .treat: localized("treatment")
        case .etreat: localized("treatment in an emergency")
        case .hpaymt: localized("payment")
        case .hoperat: localized("healthcare operations")
        case .hresch: localized("research")
        case .pubhlth: localized("public health")
        default: code.uppercased()
        }
    }

    private static func codes(_ codes: [String]) -> String {
        codes.map { $0.uppercased() }.joined(separator: ", ")
    }
}

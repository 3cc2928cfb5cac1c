import CairnKit
import Governance

/// Who has online access to a chart.
extension AccountHandler {
    /// More guardians than anybody has.
    private static let guardiansMax = 100

    /// GET /patients/{id}/accounts
    func chartAccounts() async throws -> Response {
        try requireNoQuery()
        let chart = try await chart(call.argument(0))
        let own = try accounts(in: chart.json).map { ($0.id, chart.title) }
        let guardians = try await guardians(of: chart).map { person, stored in
            let json = try stored.parsed()
            let name = json["name"]?.humanName ?? localized("Guardian")
            return (
                person,
                json["period"]?["end"]?.string.map { localized("\(name), until \($0)") } ?? name
            )
        }
        let invitations = try await invitations(to: chart).filter { $0.progress != .activated }.map
        {
            WorkItem(
                $0.purpose == .restoration
                    ? localized("Restoration") : $0.guardian?.name ?? chart.title,
                path: $0.path, detail: $0.sentence(atMs: clock()))
        }
        func list(_ accounts: [(Identifier, String)], _ html: inout HTML) {
            if accounts.isEmpty { html.paragraph(localized("No account."), style: "quiet") }
            for (id, name) in accounts {
                html.element("p", name)
                html.element("p", [("class", "quiet")]) { html in
                    html.text(localized("Account number") + " ")
                    html.element("code", "\(id)")
                }
                html.element("div", [("class", "buttons")]) { html in
                    html.linkButton(localized("Restore access"), "/accounts/\(id)/invite")
                    html.postButton(
                        localized("End access"), action: chart.path, values: ["person": "\(id)"])
                }
            }
        }
        return await page(title: localized("Online access")) { html in
            html.section(localized("Patient"), id: "own-account") { html in
                list(own, &html)
                guard own.isEmpty else { return }
                html.buttonRow(
                    localized("Invite the patient"), "\(chart.path)/patient", isPrimary: true)
            }
            html.section(localized("Guardians"), id: "guardians") { html in
                list(guardians, &html)
                html.buttonRow(localized("Invite a guardian"), "\(chart.path)/guardian")
            }
            html.section(
                localized("Invitations"), id: "invitations", listing: invitations.reversed())
        }
    }

    /// POST /patients/{id}/accounts
    func endAccess() async throws -> Response {
        try requireNoQuery()
        let chart = try await chart(call.argument(0))
        let values = try await FormValues(call)
        let person = values["person"].flatMap { Identifier(hex: $0) }
        var entries = try accounts(in: chart.json).filter { $0.id == person }.prefix(1)
            .map { chart.unlinking($0.id) }
        var name = chart.title
        var recipient = chart.json
        for (guardian, stored) in try await guardians(of: chart) where guardian == person {
            let json = try stored.parsed()
            name = json["name"]?.humanName ?? localized("Guardian")
            recipient = json
            entries.append(
                .updating(
                    stored.row.reference, with: json.setting(["active": false]),
                    etag: stored.row.etag))
        }
        guard let person, !entries.isEmpty else {
            throw NodeError(
                .conflict, translatable("this account has no access to this chart"),
                hint: translatable("reload the page"))
        }
        let form = Form(
            localized("End access"), action: chart.path, fields: [Field("person", "", .hidden)],
            button: localized("End access"), cancel: chart.path)
        let warning =
            localized(
                """
                \(name) loses online access to this chart at once. For a lost passkey, \
                restore access instead. If the wrong person had access, tell your \
                privacy officer.
                """)
        if let page = await confirmation(of: [warning], form, values) { return page }
        _ = try await AccountLink.$isWitnessed.withValue(true) { try await save(entries, values) }
        try await withdraw(person)
        try await notify(recipient, .ended, account: person)
        return .saved(next: chart.path)
    }

    /// GET and POST /patients/{id}/accounts/patient
    func invitePatient() async throws -> Response {
        try requireNoQuery()
        let chart = try await chart(call.argument(0))
        try requireInvitable(chart, as: .patient)
        return try await invite(
            localized("Invite the patient"), name: chart.title, chart: chart,
            email: chart.json.email,
            fields: [
                Field(
                    "account", localized("Account number"),
                    hint: localized("Only if they already have an account here."))
            ]
        ) { values in
            let account = try existingPatient(values)
            for earlier in try await invitations(to: chart) where earlier.purpose == .patient {
                try await withdraw(earlier.person)
            }
            return try firstSigned(
                Invitation(person: .random(), purpose: .patient, account: account))
        }
    }

    /// GET and POST /patients/{id}/accounts/guardian
    func inviteGuardian() async throws -> Response {
        try requireNoQuery()
        let chart = try await chart(call.argument(0))
        try requireInvitable(chart, as: .guardian)
        let fields = [
            Field("name", localized("Guardian's name"), isRequired: true),
            Field(
                "relationship", localized("Relationship"), .select(PatientChart.relationships),
                isRequired: true),
            Field(
                "until", localized("Last day of access"), .date, isRequired: true,
                hint: localized("For a child, access ends at the 18th birthday at the latest.")),
            Field(
                "sensitive", localized("May see sensitive records, such as mental health"),
                .checkbox),
            Field(
                "decides",
                localized(
                    """
                    May act for the patient: consents, erasure, research, travel, \
                    insurance, forms, messages
                    """
                ), .checkbox),
            Field(
                "account", localized("Account number"),
                hint: localized(
                    "If they have an account for another patient, copy it from Online access there."
                )),
        ]
        return try await invite(
            localized("Invite a guardian"), name: localized("a guardian of \(chart.title)"),
            chart: chart, email: nil,
            fields: fields
        ) { values in
            let until = try lastDay(of: values, for: chart)
            let guardian = Invitation.Guardian(
                name: values["name"] ?? "", relationship: values["relationship"] ?? "",
                until: until, isReadOnly: values["decides"] == nil,
                hidesSensitive: values["sensitive"] == nil,
                account: try await existingGuardian(values, for: chart))
            for earlier in try await invitations(to: chart)
            where earlier.guardian?.name.lowercased() == guardian.name.lowercased() {
                try await withdraw(earlier.person)
            }
            return try firstSigned(
                Invitation(person: .random(), purpose: .guardian, guardian: guardian))
        }
    }

    /// The last day of a guardian's access, which for a child is before they come of age.
    private func lastDay(of values: FormValues, for chart: PatientChart) throws -> String {
        let today = FHIRTime.date(Int64(clamping: clock()))
        guard let until = values["until"], until > today else {
            throw FormError("until", localized("Enter a day in the future."))
        }
        guard let born = chart.json["birthDate"]?.string.flatMap(FHIRTime.range),
            let last = Guardianship.childhoodEndMs(bornMs: born.lowMs).map(FHIRTime.date)
        else { return until }
        guard last < today else { return min(until, last) }
        guard !Guardianship.isParent(values["relationship"] ?? "") else {
            throw FormError(
                "relationship",
                localized("For an adult, choose a legal guardian or a power of attorney."))
        }
        return until
    }

    /// Checked at the invitation and again at activation, since the chart may change in between.
    func requireInvitable(_ chart: PatientChart, as purpose: Invitation.Purpose) throws {
        let json = chart.json
        if json.isReplaced {
            throw NodeError(
                .conflict, translatable("this chart was merged into another"),
                hint: translatable("invite from that chart"))
        }
        try chart.requireLiving(node.access)
        guard try purpose != .patient || accounts(in: json).isEmpty else {
            throw NodeError(
                .conflict, translatable("this patient already has an account"),
                hint: translatable(
                    "if they cannot log in, choose Restore access under Online access"))
        }
    }

    private func invitations(to chart: PatientChart) async throws -> [Invitation] {
        try await store.all(withKey: "\(chart.row.record)").map(\.value)
    }

    func guardians(of chart: PatientChart) async throws -> [(Identifier, StoredVersion)] {
        let query = try SearchQuery(
            type: "RelatedPerson",
            parameters: [
                ("patient", chart.row.fhirID), ("identifier", Records.personSystem + "|"),
                ("_count", "\(Self.guardiansMax)"),
            ])
        let page = try await reader.search(query)
        guard page.unread.isEmpty else {
            throw NodeError(
                .unavailable, translatable("the guardians cannot be read"),
                hint: translatable("try again"))
        }
        return try page.versions.filter { $0.sidecar.origin == nil }.flatMap { stored in
            let json = try stored.parsed()
            return json["active"]?.bool == false
                ? [] : try accounts(in: json).map { ($0.id, stored) }
        }
    }
}

package import CairnKit

/// `/lost-records`: the patients to review after a restore.
struct LostRecordPages: RouteHandler {
    static let path = "/lost-records"
    /// Who reviews a chart, and who ends the notice for the whole site.
    fileprivate static let reviewers: Set<Role> = [.practitioner, .nurse]
    fileprivate static let closers: Set<Role> = [.administrator, .privacyOfficer]
    /// The most patients listed at once. More appear as these are reviewed.
    private static let listedMax = 100
    fileprivate static let advice =
        "Check allergies, medicines, results and consents with the patient and other sources. "
        + "Enter what is missing, and repeat any stop, correction, deletion or sensitivity label."

    let context: RouteContext

    private var lost: LostRecords { services[LostRecords.self] }

    func list() async throws -> Response {
        try requireNoQuery()
        let site = try lost.siteLoss
        let subjects = try lost.subjects()
        let roles = try caller.roles
        var items: [WorkItem] = []
        for subject in roles.contains(where: Self.reviewers.contains) ? subjects : []
        where items.count < Self.listedMax {
            for row in try records.index.records(ofSubject: subject, type: "Patient")
            where try !row.deleted && reader.lookup.knows(row.reference) {
                let patient = try await reader.read(type: "Patient", id: row.fhirID).parsed()
                items.append(
                    WorkItem(
                        patient["name"]?.humanName ?? "No name", path: "/patients/\(row.fhirID)",
                        detail: patient["birthDate"]?.string ?? ""))
            }
        }
        return await page(title: "Lost records") { html in
            guard !lost.isBehind else {
                return html.paragraph(
                    "Charts show the backup, and cannot be changed. What was lost is known "
                        + "once the other members are reached.",
                    style: "lead")
            }
            guard site != nil || !subjects.isEmpty else {
                return html.paragraph("No chart awaits a review.", style: "lead")
            }
            html.paragraph(Self.advice, style: "lead")
            html.section("Patients with a lost change", id: "patients") { html in
                html.worklist(
                    items,
                    empty: subjects.isEmpty
                        ? "None that Cairn knows of." : "None that you may review.")
                if subjects.count > items.count {
                    html.element("p", "Not listed: \(subjects.count - items.count).")
                }
            }
            guard let site else { return }
            html.section("Everyone else", id: "site") { html in
                html.element("p") { html in
                    html.text(
                        "Records or changes may be lost, and Cairn cannot tell whose. Review "
                            + "everyone who was seen or had results"
                    )
                    for (word, ms) in site.lowerBound == 0
                        ? [] : [(" from ", site.lowerBound), (" to ", site.upperBound)]
                    {
                        html.text(word)
                        html.time(ms: Int64(clamping: ms))
                    }
                    html.text(
                        ", and have connected systems send their messages again. Every "
                            + "chart warns until an administrator or privacy officer ends the "
                            + "review."
                    )
                }
                if roles.contains(where: Self.closers.contains) {
                    html.buttonRow("End the review", Self.path + "/end")
                }
            }
        }
    }

    func end() async throws -> Response {
        try requireNoQuery()
        let form = Form(
            "End the review", action: Self.path + "/end", fields: [], button: "Remove the warning",
            cancel: Self.path
        ) { html in
            html.paragraph(
                "This removes the warning from every chart, except those of the listed "
                    + "patients. Go on only if the records of that time have been entered again.",
                style: "lead")
        }
        return try await answer(form: form) { _ in
            try lost.review(nil, by: try caller.person)
            return .saved(next: Self.path)
        }
    }

    func review() async throws -> Response {
        try requireNoQuery()
        let patient = try await reader.read(type: "Patient", id: try call.resourceID(0))
        let chart = "/patients/\(patient.row.fhirID)"
        let reverted = try unreviewed(patient).flatMap(records.index.found(ofSubject:)).filter {
            try !records.index.lost.versions(of: $0.row.record).isEmpty && reader.mayRead($0)
                && reader.authorize(.listing, $0)
        }
        let form = Form(
            "Review after lost records", action: chart + Self.path, fields: [],
            button: "Mark as reviewed", cancel: chart
        ) { html in
            html.paragraph(Self.advice, style: "lead")
            guard !reverted.isEmpty else { return }
            html.element(
                "p", "These records have lost a change. Sharing them resumes with this review.")
            html.element("ul") { html in
                for found in reverted { html.element("li", found.row.reference) }
            }
        }
        return try await answer(form: form) { _ in
            for subject in try unreviewed(patient) {
                try lost.review(subject, by: try caller.person)
            }
            return .saved(next: chart)
        }
    }

    /// Among this member's Patients that the chart combines.
    fileprivate func unreviewed(_ patient: StoredVersion) throws -> [Identifier] {
        try reader.combined(patient.row.record).patients.filter { $0.data.share == nil }.compactMap(
            \.data.subject
        )
        .filter { try lost.unreviewedLoss(ofSubject: $0) != nil }
    }
}

extension BackupFeature: EndpointProvider {
    package static let endpoints: [Endpoint] =
        [
            .page(
                LostRecordPages.path, name: "lostRecords",
                permission: .roles(LostRecordPages.reviewers.union(LostRecordPages.closers)),
                summary: "The patients to review after records were lost."
            ) { try await LostRecordPages($0).list() }
        ]
        + Endpoint.form(
            LostRecordPages.path + "/end", name: "endLossReview",
            permission: .roles(LostRecordPages.closers),
            summary: "Ends the warning of lost records whose patients are unknown."
        ) { try await LostRecordPages($0).end() }
        + Endpoint.form(
            "/patients/{id}" + LostRecordPages.path, name: "reviewLoss",
            permission: .roles(LostRecordPages.reviewers),
            summary: "Marks a patient's chart as reviewed after records were lost."
        ) { try await LostRecordPages($0).review() }
        + [
            .json(
                RevertRequest.route, name: "revertWrites", permission: .roles(Permissions.authors),
                traits: .onRecords,
                summary: "Shows or undoes the writes of an import, or of a person since a time.",
                problems: [404]
            ) { try await Reverter(context: $0).run($1) }
        ]
}

extension BackupFeature: PageContributor {
    package static func navigation(for caller: Caller, _ handlers: Handlers) -> [PageLink] {
        let isConcerned = LostRecordPages.reviewers.union(LostRecordPages.closers).contains(
            where: caller.holds)
        guard isConcerned, !handlers.node.services[LostRecords.self].healthWarnings.isEmpty else {
            return []
        }
        return [PageLink("Lost records", LostRecordPages.path)]
    }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers) throws
        -> PageSection?
    {
        guard case .patient(let patient) = slot, let caller = call.caller,
            LostRecordPages.reviewers.contains(where: caller.holds),
            !handlers.node.main.restored.isBehind,
            try !LostRecordPages(RouteContext(handlers, call)).unreviewed(patient).isEmpty
        else { return nil }
        return { html in
            html.section("Records may be lost", id: "lost-records") { html in
                html.element("p", LostRecordPages.advice)
                html.buttonRow(
                    "Mark as reviewed", "/patients/\(patient.row.fhirID)" + LostRecordPages.path)
            }
        }
    }
}

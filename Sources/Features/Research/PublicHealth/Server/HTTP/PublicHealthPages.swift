package import CairnKit

/// The paths of the pages.
enum PublicHealthPages {
    static let dashboard = "/surveillance"
    static let cases = "/case-reports"
    static let questions = "/possible-cases"
    static let reporting = "/case-reporting"
}

extension PublicHealthHandler {
    // MARK: The authority

    func dashboardPage() async throws -> Response {
        let dashboard = try await counts()
        return await page(title: "Surveillance") { html in
            html.styleSheet("publichealth.css")
            html.dashboard(dashboard)
        }
    }

    func casesPage() async throws -> Response {
        let offset = try offset()
        let cases = try await cases()
        let items = cases.reports.map {
            WorkItem(
                $0.title, path: "\(PublicHealthPages.cases)/\($0.id)", detail: $0.detail,
                badge: $0.status == "active" ? nil : $0.status)
        }
        return await page(title: "Case reports") { html in
            html.worklist(items, empty: "Cases appear here when a member reports them.")
            guard cases.total - offset > items.count else { return }
            html.buttonRow(
                "Older reports", "\(PublicHealthPages.cases)?offset=\(offset + items.count)")
        }
    }

    func casePage() async throws -> Response {
        let entry = try await oneCase()
        return await page(title: "Case report") { html in
            html.section(entry.title, id: "case") { $0.facts(entry.facts) }
        }
    }

    // MARK: The reporting member

    func reportingForm() async throws -> Response {
        let all = try await ReportingStatus.all(at: node)
        let others = try PeerDirectory(state: records.state).members().filter {
            $0.until == nil && $0.id != node.identity.member
        }
        let fields = [
            Field(
                "authority", "Authority", .select(others.map { ("\($0.id)", $0.name) }),
                isRequired: true),
            Field("statute", "Statute", isRequired: true, hint: "A code such as ifsg-6."),
            Field(
                "conditions", "Notifiable conditions", .file,
                hint: "A FHIR ValueSet in JSON. Without one: "
                    + Set(CodeList.standard.included.compactMap(\.display)).sorted()
                    .joined(separator: ", ") + "."),
        ]
        let form = Form(
            "Case reporting", action: PublicHealthPages.reporting, fields: fields,
            button: "Review and sign",
            introduction: { $0.reporting(all) })
        return try await answer(form: form) { try await start($0) }
    }

    private func start(_ values: FormValues) async throws -> Response {
        guard let authority = values["authority"].flatMap({ Identifier(hex: $0) }) else {
            throw FormError("authority", "Choose a member.")
        }
        let statute = values["statute"] ?? ""
        guard Name.isValid(statute) else {
            throw FormError("statute", "Use lower-case letters, digits and hyphens.")
        }
        var list = CodeList.standard
        do {
            // An empty file has a name and no value.
            if values["conditions"] ?? values["conditions.name"] != nil {
                list = try CodeList(valueSet: values.file("conditions")?.bytes ?? [])
            }
        } catch let error as NodeError {
            throw FormError("conditions", "This file cannot be used: \(error.message).")
        }
        return try await sign(
            try duties.prepare(to: authority, statute: statute, list),
            "Start case reporting",
            "Report notifiable conditions (\(list.included.count) codes) and daily "
                + "syndrome counts to \(duties.name(of: authority)) under the statute \(statute).",
            detail: "A case report has the patient's name, birth date, address and phone number. "
                + "It is sent automatically, despite objections, and shown in their access log.")
    }

    func stop() async throws -> Response {
        let id = try await FormValues(call)["duty"]
        guard let duty = try duties.outgoing().first(where: { "\($0.id)" == id }) else {
            throw NodeError(.notFound, "this member has no such reporting duty in force")
        }
        return try await sign(
            [.end(duty.id, reason: "stopped")], "Stop case reporting",
            "Stop reporting cases and counts to \(duties.name(of: duty.authority)).",
            detail: "The authority keeps the reports that it has.")
    }

    private func sign(
        _ acts: [ConsentContractCommand], _ title: String, _ sentence: String, detail: String
    ) async throws -> Response {
        try await signaturePage(
            SignatureRequest(
                title: title, sentence: sentence, detail: detail,
                commands: acts.map { .init(Contracts.Name.basis.rawValue, $0.bytes) },
                next: PublicHealthPages.reporting))
    }
}

extension HTML {
    fileprivate mutating func reporting(_ all: [ReportingStatus]) {
        if all.isEmpty {
            paragraph("This member reports to no authority yet.", style: "quiet")
        }
        for status in all {
            section("Reporting to \(status.authorityName)", id: "duty-\(status.duty)") { html in
                html.element("p", [("class", status.problem == nil ? "" : "alert")], status.words)
                html.element("div", [("class", "buttons")]) {
                    $0.postButton(
                        "Stop reporting", action: PublicHealthPages.reporting + "/stop",
                        values: ["duty": status.duty])
                }
            }
        }
        section("Start or change reporting", id: "start") { _ in }
    }
}

extension CaseRegister.Entry {
    var title: String {
        report.map { "\($0.title): \($0.name ?? "unnamed patient")" }
            ?? (status == "retracted" ? "Retracted report" : "Unavailable report")
    }

    var detail: String {
        [FHIRTime.day(Int64(clamping: receivedMs)), memberName, report?.region ?? retraction]
            .compactMap { $0 }.joined(separator: " · ")
    }

    var facts: [(name: String, value: String)] {
        let all: [(String, String?)] = [
            ("Status", status), ("Reason", retraction),
            ("Code", report.map { "\($0.condition.code) (\($0.condition.system))" }),
            ("Evidence", report?.evidence), ("Recorded", report?.date.map(FHIRTime.words)),
            ("Onset", report?.onset.map(FHIRTime.words)),
            ("Born", report?.birthDate.map(FHIRTime.words)), ("Gender", report?.gender),
            ("Address", report?.address), ("Region", report?.region), ("Phone", report?.phone),
            ("Reported by", memberName),
            ("Their records", report.map { "\($0.patient), \($0.source)" }), ("Statute", statute),
            ("Received", FHIRTime.minute(Int64(clamping: receivedMs))),
            ("Changed", status == "active" ? nil : FHIRTime.minute(Int64(clamping: updatedMs))),
        ]
        return all.compactMap { name, value in value.map { (name, $0) } }
    }
}

extension PublicHealthFeature: PageContributor {
    package static let assets = [
        "publichealth.css": Asset.File(PackageResources.publichealth_css, "text/css; charset=utf-8")
    ]

    package static func navigation(for caller: Caller, _ handlers: Handlers) throws -> [PageLink] {
        let duties = handlers.node.reportingDuties
        var own =
            caller.holds(.privacyOfficer)
            ? [PageLink("Case reporting", PublicHealthPages.reporting, .privacy)] : []
        if caller.holds(.privacyOfficer) || handlers.node.caseQuestions.isDecider(caller),
            try !duties.outgoing().isEmpty
        {
            own.append(PageLink("Possible cases", PublicHealthPages.questions))
        }
        guard duties.isOfficer(caller), try duties.isAuthority else { return own }
        return own + [
            PageLink("Surveillance", PublicHealthPages.dashboard),
            PageLink("Case reports", PublicHealthPages.cases),
        ]
    }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        let node = handlers.node
        guard case .home = slot, let caller = call.caller, node.reportingDuties.isOfficer(caller),
            try node.reportingDuties.isAuthority
        else { return nil }
        let items = try node.surveillance.latestAlerts().map {
            $0.item(on: PublicHealthPages.dashboard)
        }
        return { html in
            html.section(
                "Outbreak alerts", id: "outbreak-alerts", listing: items,
                empty: "No alert was raised in the last seven days.")
        }
    }
}

package import CairnKit

extension AuditReportsFeature: PageContributor {
    package static func navigation(for caller: Caller, _ handlers: Handlers) -> [PageLink] {
        caller.roles.contains(where: Permissions.tracers.contains) || handlers.actsAsOfficer(caller)
            ? [PageLink("Insider report", "/access-report", .privacy)] : []
    }

    /// The report is audited itself, so the home page only links to it.
    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        guard case .home = slot, let caller = call.caller,
            caller.member == handlers.node.identity.member,
            caller.roles.contains(where: Permissions.tracers.contains)
        else { return nil }
        let advice = try leastPrivilegeAdvice(for: caller, handlers.node)
        let isOfficer = caller.holds(.privacyOfficer)
        let suspended = try handlers.node.services[AccessLimits.self].suspensions.count
        return { html in
            advice?(&html)
            html.section("Insider report", id: "insider-report") { html in
                html.paragraph(
                    "Staff who read the records of a patient they were not treating.",
                    style: "quiet")
                if suspended > 0 {
                    html.paragraph(
                        "\(Counted.text(suspended, "suspension")) to review.", style: "alert")
                }
                html.element("p", [("class", "buttons")]) { html in
                    html.linkButton("Check the last 7 days", "/access-report")
                    if isOfficer { html.linkButton("Limits and suspensions", LimitHandler.path) }
                }
            }
        }
    }
}

extension AccessLogHandler {
    /// GET /access-report: the insider report in sentences.
    func insiderPage() async throws -> Response {
        try parameters.requireOnly(["days", "page-reads", "page-openings", "page-logins"])
        let days = try reportedDays()
        let sinceMs = start(ofLast: days)
        let findings = try await node.findings()
        let found = try listPage(of: findings.reads.suspicions(sinceMs: sinceMs), "page-reads")
        let newest = try listPage(of: findings.openings(sinceMs: sinceMs), "page-openings")
        let logIns = try listPage(of: findings.failedLogIns(sinceMs: sinceMs), "page-logins")
        let reads = try await named(reads: found.rows)
        let opened = try await named(openings: newest.rows).map { opening in
            let id = opening.patient?.split(separator: "/").last
            return WorkItem(opening.line, path: id.map { "/patients/\($0)/access" })
        }
        let failures = try await named(failures: logIns.rows).map { WorkItem($0.line, path: nil) }
        let path = "/access-report?days=\(days)"
        return await page(title: "Insider report") { html in
            let period = days == 1 ? "the last day" : "the last \(days) days"
            html.element(
                "p", [("class", "lead")],
                reads.isEmpty
                    ? "No read in \(period) needs a closer look."
                    : "These reads in \(period) need a closer look. They do not prove misuse.")
            html.element("p", [("class", "buttons")]) { html in
                for (label, count) in [("Last day", 1), ("7 days", 7), ("31 days", 31)] {
                    html.linkButton(
                        label, "/access-report?days=\(count)", isPrimary: count == days)
                }
            }
            for (suspicion, read) in zip(found.rows, reads) { suspicion.write(read, to: &html) }
            html.pager(found.page, at: path)
            html.section(
                "Charts opened with a reason", id: "openings", listing: opened, empty: "None.")
            html.pager(newest.page, at: path)
            html.section("Failed logins", id: "failed-logins", listing: failures, empty: "None.")
            html.pager(logIns.page, at: path)
        }
    }
}

extension InsiderReport.Suspicion {
    fileprivate func write(_ named: ReadReport.Read, to html: inout HTML) {
        let reader = named.personName ?? "Person \(named.person.prefix(8))"
        let id = named.patient?.split(separator: "/").last
        let patient = named.patientName ?? id.map { "Patient \($0)" } ?? "an erased chart"
        html.element("div", [("class", "part")]) { html in
            html.element("strong", "\(reader) read records of \(patient).")
            html.element("p", reasons.map(\.sentence).joined(separator: " "))
            if records > 0 { html.paragraph(extent, style: "quiet") }
            guard let id else { return }
            html.element("p") { $0.linkButton("Open the access log", "/patients/\(id)/access") }
        }
    }

    private var extent: String {
        let own = "\(Counted.text(records, "record"))."
        guard patients > 0 else { return own }
        return "\(own) This reader opened records of "
            + "\(Counted.text(patients, "patient")) without a reason on record."
    }
}

extension InsiderReport.Reason {
    fileprivate var sentence: String {
        switch self {
        case .noRelationship: "No visit, order or consent explains it."
        case .coWorker: "The patient works here."
        case .sameName: "They have the same family name."
        case .sameAddress: "They live at the same address."
        case .publicPerson: "The patient is a public figure."
        case .bulk: "The reader saw unusually many patients that day."
        }
    }
}

extension AuditReportsFeature {
    /// Recommends least privilege to the privacy officer of a member that lacks it.
    static func leastPrivilegeAdvice(for caller: Caller, _ node: CairnNode) throws -> PageSection? {
        let state = node.records.state.overlay
        let identity = node.identity
        guard caller.holds(.privacyOfficer),
            try !state.hasLeastPrivilege(identity.member, in: identity.genesis)
        else { return nil }
        let isAvailable = try ContractVersions.isActive(
            Contracts.Name.settings.rawValue, Contracts.version, state)
        return { html in
            html.section("Recommended: least privilege", id: "least-privilege") { html in
                html.element(
                    "p",
                    "Every staff role here can read every kind of record: a registration clerk "
                        + "reads diagnoses, and a radiographer genomes. With least privilege, "
                        + "clerks, technicians and pharmacists read only what their work needs. "
                        + "Doctors and nurses are not affected.")
                html.element("p") { html in
                    if !isAvailable {
                        html.text("The members' administrators first need to run ")
                        html.element("code", "cairn network activate")
                        html.text(". ")
                    }
                    html.text("To adopt it, run ")
                    html.element("code", "cairn person policy --least-privilege")
                    html.text(".")
                }
            }
        }
    }
}

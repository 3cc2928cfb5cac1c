package import CairnKit

extension AuditReportsFeature: PageContributor {
    package static func navigation(for caller: Caller, _ handlers: Handlers) -> [PageLink] {
        caller.roles.contains(where: Permissions.tracers.contains) || handlers.actsAsOfficer(caller)
            ? [PageLink("Insider report", "/access-report", .privacy)] : []
    }

    /// The report reads days of the audit log and is audited itself, so the home page only links
    /// to it.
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
    /// Entries of the page, those with the most reasons first. Each opens a Patient for its name.
    private static let suspicionsShown = 200
    /// The newest openings; the command line lists them all.
    private static let openingsShown = 1_000

    /// GET /access-report: the insider report in sentences.
    func insiderPage() async throws -> Response {
        let days = try reportedDays()
        let now = clock()
        let findings = try await node.findings(sinceMs: now - min(now, Duration.days(days).ms))
        let found = findings.reads
        let failures = try await failedLogIns(in: findings).map { WorkItem($0.line, path: nil) }
        let newest = try await openings(in: findings, atMost: Self.openingsShown)
        let opened = newest.map { opening in
            let id = opening.patient?.split(separator: "/").last
            return WorkItem(opening.line, path: id.map { "/patients/\($0)/access" })
        }
        var reads: [(suspicion: InsiderReport.Suspicion, patient: VersionRow)] = []
        for read in found.prefix(Self.suspicionsShown) {
            let rows = try records.index.records(ofSubject: read.subject, type: "Patient")
            if let row = rows.first(where: { !$0.deleted }) { reads.append((read, row)) }
        }
        let names = try await names(of: reads.map(\.suspicion.person))
        let patients = try await handlers.tracedPatients(reads.map(\.patient), call)
        return await page(title: "Insider report") { html in
            let period = days == 1 ? "the last day" : "the last \(days) days"
            html.element(
                "p", [("class", "lead")],
                found.isEmpty
                    ? "No read in \(period) needs a closer look."
                    : "These reads in \(period) need a closer look. They do not prove misuse.")
            html.element("p", [("class", "buttons")]) { html in
                for (label, count) in [("Last day", 1), ("7 days", 7), ("31 days", 31)] {
                    html.linkButton(
                        label, "/access-report?days=\(count)", isPrimary: count == days)
                }
            }
            for (read, patient) in zip(reads.map(\.suspicion), patients) {
                let reader = names[read.person] ?? "Person \(read.person.description.prefix(8))"
                html.element("div", [("class", "part")]) { html in
                    html.element("strong", "\(reader) read records of \(patient.name).")
                    html.element("p", read.reasons.map(\.sentence).joined(separator: " "))
                    if read.records > 0 { html.paragraph(read.extent, style: "quiet") }
                    html.element("p") { $0.linkButton("Open the access log", patient.path) }
                }
            }
            if found.count > Self.suspicionsShown {
                html.paragraph(
                    "\(found.count - Self.suspicionsShown) more are not shown. Choose a "
                        + "shorter period.", style: "quiet")
            }
            html.section(
                "Charts opened with a reason", id: "openings", listing: opened, empty: "None.")
            if findings.openings.count > opened.count {
                html.paragraph(
                    "\(findings.openings.count - opened.count) earlier ones are not shown. "
                        + "The command cairn access-log report lists them all.", style: "quiet")
            }
            html.section("Failed logins", id: "failed-logins", listing: failures, empty: "None.")
            if findings.failedLogIns.count > failures.count {
                html.paragraph("Less frequent ones are not shown.", style: "quiet")
            }
        }
    }
}

extension InsiderReport.Suspicion {
    fileprivate var extent: String {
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

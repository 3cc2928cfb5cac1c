import CairnKit
import Directory
import StudiesContract

/// The pages of researchers, and of those who approve.
extension StudyHandler {
    private func awaitsDecision(_ study: Study) -> Bool {
        study.verdict(of: service.member) == .unspecified
            && service.obstacle(to: .approve, study, for: caller) == nil
    }

    private func item(_ study: Study) throws -> WorkItem {
        let parts = [
            try service.name(of: study.sponsor),
            "approved by \(study.approvers.count) of \(study.members.count)",
            "budget \(PrivacyBudget.text(study.remaining)) of "
                + "\(PrivacyBudget.text(study.budget)) left",
        ]
        return WorkItem(
            study.title, path: "/studies/\(study.id)", detail: parts.joined(separator: " · "),
            badge: study.status.label)
    }

    /// What waits for the caller; `nil` for nothing.
    func work(_ studies: [Study]) throws -> PageSection? {
        let waiting = try studies.filter(awaitsDecision).map(item)
        let own = try studies.filter { $0.researcher == caller.person }.map(item)
        let isResearcher = caller.holds(.researcher)
        guard isResearcher || !waiting.isEmpty else { return nil }
        return { html in
            html.section("Studies to decide on", id: "studies-to-decide", listing: waiting)
            guard isResearcher else { return }
            html.section("Your studies", id: "own-studies") { html in
                html.worklist(own, empty: "You can query once a member has approved your study.")
                html.buttonRow("Propose a study", "/new-study", isPrimary: own.isEmpty)
            }
        }
    }

    func studiesPage() async throws -> Response {
        let standing = try service.policy()
        let all = try service.all()
        let isResearcher = caller.holds(.researcher)
        let others = try all.filter {
            !awaitsDecision($0) && !(isResearcher && $0.researcher == caller.person)
        }.map(item)
        let work = try work(all)
        return await page("Studies") { html in
            work?(&html)
            html.section(
                work == nil ? "All studies" : "Other studies", id: "studies", listing: others,
                empty: "Studies that researchers propose appear here.")
            html.section("Research policy", id: "policy") { policy(standing, &$0) }
        }
    }

    private func policy(_ standing: PolicyStanding, _ html: inout HTML) {
        let now = standing.policy
        let other = standing.policy.other
        html.element("p", "The network's policy is \(now.rawValue): \(now.meaning).")
        if let (cap, left) = standing.yearlyBudget {
            html.element(
                "p",
                "The budgets of each member's studies may add up to \(PrivacyBudget.text(cap)) in "
                    + "365 days. Ours have \(PrivacyBudget.text(left)) left.")
        }
        if !standing.voters.isEmpty {
            html.paragraph(
                "\(standing.voters.count) of \(standing.votesNeeded) votes for \(other.rawValue): "
                    + standing.voters.map(\.name).joined(separator: ", ") + ".", style: "quiet")
        }
        guard caller.holds(.administrator) else { return }
        let hasVoted = standing.voters.contains { $0.id == service.member }
        html.element("div", [("class", "buttons")]) {
            $0.postButton(
                hasVoted ? "Take our vote back" : "Vote for \(other.rawValue)",
                action: "/research-policy", values: ["policy": (hasVoted ? now : other).rawValue])
        }
    }

    func voteButton() async throws -> Response {
        let policy = try ResearchPolicy(typed: try await FormValues(call)["policy"], for: "policy")
        return try await signaturePage(
            "Research policy", try service.statement(voting: policy), next: "/studies")
    }

    func studyPage() async throws -> Response {
        let study = try study
        let terms = study.entry.terms
        let person =
            try await name(of: study.researcher, isOwn: false)
            ?? service.access.listings.name(of: study.researcher)
        let facts: KeyValuePairs<String, String?> = [
            localized("Status"): study.status.label,
            localized("Researcher"): [person, try service.name(of: study.sponsor)].compactMap { $0 }
                .joined(separator: ", "),
            localized("Period"): terms.period.capitalisedFirst,
            localized("Data"): terms.data.capitalisedFirst,
            localized("Proposed"): Local.minute(Int64(study.entry.proposedMs)),
            localized("Protocol, SHA-256"): Hex.encode(terms.protocolDigest),
            localized("Study id"): "\(study.id)",
        ]
        let decisions = try zip(study.members, study.entry.decisions).map {
            WorkItem(
                try service.name(of: $0), path: nil,
                detail: $1.atMs == 0 ? "" : Local.minute(Int64($1.atMs)),
                badge: translatedTerm($1.verdict.word.capitalisedFirst))
        }
        return await page(study.title) { html in
            html.paragraph(study.purpose, style: "lead study-text")
            buttons(study, &html)
            html.facts(facts.map { ($0, $1) }, style: "facts study-facts")
            html.section(localized("Privacy budget"), id: "budget") { budget(study, &$0) }
            html.section(localized("Members"), id: "members") { $0.worklist(decisions, empty: "") }
        }
    }

    private func buttons(_ study: Study, _ html: inout HTML) {
        let isApproved = study.verdict(of: service.member) == .approved
        let labels: [(StudyAction, String)] = [
            (.approve, "Approve"), (.decline, isApproved ? "Withdraw approval" : "Decline"),
            (.close, "Close study"),
        ]
        html.element("div", [("class", "buttons")]) { html in
            if study.researcher == caller.person, study.status == .active {
                html.linkButton("Count patients", "/cohorts", isPrimary: true)
            }
            if study.status == .active {
                html.linkButton(localized("Extracts"), "/studies/\(study.id)/extracts")
            }
            for (action, label) in labels
            where service.obstacle(to: action, study, for: caller) == nil {
                html.postButton(
                    label, action: "/studies/\(study.id)", values: ["action": action.rawValue],
                    isPrimary: action == .approve)
            }
        }
    }

    private func budget(_ study: Study, _ html: inout HTML) {
        let spent = PrivacyBudget.text(study.spent)
        let budget = PrivacyBudget.text(study.budget)
        let queries = study.entry.queries
        html.element(
            "p",
            localized(
                "Epsilon \(spent) of \(budget) spent on \(queries) query.",
                plural: "Epsilon \(spent) of \(budget) spent on \(queries) queries.", count: queries
            ))
        html.element(
            "progress",
            [
                ("class", "study-budget"), ("value", "\(study.spent)"), ("max", "\(study.budget)"),
                ("aria-label", localized("Budget spent")),
            ], "")
        html.paragraph(PrivacyBudget.meaning(study.budget), style: "study-text")
        html.paragraph(
            localized("A smaller budget protects more. The ledger refuses queries beyond it."),
            style: "quiet study-text")
    }

    func actionButton() async throws -> Response {
        let action = try StudyAction(typed: try await FormValues(call)["action"], for: "action")
        let study = try study
        return try await signaturePage(
            study.title, try service.statement(action, study, by: caller),
            next: "/studies/\(study.id)")
    }

    private var proposalFields: [Field] {
        get throws {
            let today = FHIRTime.date(Int64(clamping: service.nowMs))
            let members = try service.roll().map { ("\($0.id)", $0.name) }
            return [
                Field("title", "Title", isRequired: true),
                Field(
                    "purpose", "Purpose", .lines, isRequired: true,
                    hint: "Patients read this before they choose. It is public to all members."),
                Field(
                    "types", "Resource types",
                    hint: "Such as Condition, Observation. Leave empty for all."),
                Field(
                    "sensitive", "Sensitive data that the study needs",
                    .checkboxes(
                        StudyProposal.classes.map { ($0.rawValue, $0.topic.capitalisedFirst) })),
                Field("start", "First day", .date, isRequired: true, initial: today),
                Field("end", "Last day", .date, hint: "Leave empty for one year."),
                Field(
                    "budget", "Privacy budget", .number(0.001...1_000_000, unit: "epsilon"),
                    isRequired: true, hint: "By default, a query spends a tenth of it.",
                    initial: PrivacyBudget.standard),
                Field(
                    "members", "Members to ask",
                    .checkboxes(members), isRequired: true),
                Field(
                    "protocol", "Trial protocol", .file,
                    hint: "For a trial only. Its digest goes on the ledger; keep the file yourself."
                ),
            ]
        }
    }

    func proposalForm() async throws -> Response {
        let form = Form(
            "Propose a study", action: "/new-study", fields: try proposalFields, button: "Continue",
            cancel: "/studies")
        return try await answer(form: form) { values in
            var proposal = StudyProposal(
                title: values["title"] ?? "", purpose: values["purpose"] ?? "",
                budget: values.number("budget")?.description ?? "")
            proposal.types = values.list("types")
            proposal.sensitive = values.list("sensitive")
            proposal.start = values["start"]
            proposal.end = values["end"]
            proposal.members = values.list("members")
            proposal.protocolDigest = values.file("protocol").map { "\(Digest.sha256($0.bytes))" }
            do {
                let statement = try service.statement(
                    proposing: try service.terms(ofForm: proposal))
                return try await signaturePage("Propose a study", statement, next: "/studies")
            } catch let problem as StudyProposal.Problem {
                throw FormError(problem.field, ConsolePage.sentence(problem.message))
            }
        }
    }
}

extension StudyStatus {
    var label: String { translatedTerm(self == .expired ? "Ended" : rawValue.capitalisedFirst) }
}

extension String {
    var capitalisedFirst: String { prefix(1).uppercased() + dropFirst() }
}

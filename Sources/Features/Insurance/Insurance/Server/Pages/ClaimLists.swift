import CairnKit

/// Each role's lists of claims.
extension InsuranceHandler {
    /// What waits for the caller.
    func home() async throws -> [PageSection?] {
        if isOfficer {
            let requests = try await service.policyRegister.policies(reader).filter {
                $0.actions.contains(.issue)
            }
            return try await officerWork() + [
                list("Policies to issue", "to-issue", requests.map(item))
            ]
        }
        var sections: [PageSection?] = []
        if isInsured {
            let unsigned = try await service.policyRegister.policies(reader).filter {
                $0.actions.contains(.sign)
            }
            sections.append(list(localized("Policies to sign"), "to-sign", unsigned.map(item)))
        }
        if isBilling { sections.append(try await questionList()) }
        if caller.holds(.registrationClerk) || caller.holds(.pharmacist) {
            sections.append(
                list("Payments to confirm", "to-confirm", try await claims([.paid]).map(item)))
        }
        return sections
    }

    func claimsPage() async throws -> Response {
        if isOfficer { return try await officerClaimsPage() }
        let open = ClaimStatus.queue.union([.submitted, .approved, .partial])
        let sections: [PageSection?] = [
            {
                $0.paragraph(
                    "To submit a claim or check a policy, open a patient and choose Billing.",
                    style: "lead")
            },
            try await questionList(),
            list("Payments to confirm", "to-confirm", try await claims([.paid]).map(item)),
            caller.holds(.pharmacist)
                ? list("Recent dispenses", "dispenses", try await dispenses([])) : nil,
            list("Denied", "denied", try await claims([.denied]).map(item)),
            list(
                "With the insurer", "open", try await claims(open).map(item),
                empty: "No claim is open."),
            list("Closed", "closed", try await claims([.settled, .cancelled]).map(item)),
        ]
        return await page("Billing", sections)
    }

    func insurancePage() async throws -> Response {
        let sections = [
            list(
                localized("Policies"), "policies",
                try await service.policyRegister.policies(reader).map(item),
                empty: localized("You have no policy here yet. Ask at reception to add one.")),
            list(
                localized("Bills sent to your insurer"), "claims", try await claims([]).map(item),
                empty: localized(
                    "When somebody bills your insurer, you will see here who pays what.")),
        ]
        return await page(localized("Insurance"), sections)
    }

    private func questionList() async throws -> PageSection? {
        let claims = try await service.questions.unanswered(reader, limit: Self.listMax)
        return list("Questions from insurers", "to-answer", claims.map(item))
    }

    func claims(_ status: Set<ClaimStatus>, patient: String? = nil) async throws -> [ClaimView] {
        try await service.viewer.claims(
            reader, status: status, patient: patient, limit: Self.listMax)
    }

    /// A titled list; `nil` if there are no items and no `empty` text.
    func list(_ title: String, _ id: String, _ items: [WorkItem], empty: String? = nil)
        -> PageSection?
    {
        guard !items.isEmpty || empty != nil else { return nil }
        return { html in
            html.section(title, id: id) { html in
                html.worklist(Array(items.prefix(Self.listMax)), empty: empty ?? "")
                guard items.count >= Self.listMax else { return }
                html.paragraph(
                    localized("This list shows at most \(Self.listMax)."), style: "quiet")
            }
        }
    }

    func item(_ claim: ClaimView) -> WorkItem { item(claim, questions: []) }

    func item(_ claim: ClaimView, questions: [ClaimQuestion]) -> WorkItem {
        let isStaff = isOfficer || isBilling
        let content = claim.content
        let flags =
            isOfficer && claim.status == .pending ? claim.adjudication?.indicators ?? [] : []
        let parts: [String?] = [
            isStaff ? claim.title : nil, isOfficer || !isStaff ? claim.provider : claim.insurer,
            content?.lines.first.map { Local.date($0.day) },
            isStaff ? claim.amountWords : claim.billed.map(Local.number),
            questions.isEmpty ? nil : questions.isUnanswered ? "question sent" : "answer received",
        ]
        return WorkItem(
            isStaff && !claim.patientName.isEmpty ? claim.patientName : claim.title,
            path: claim.path, detail: Local.joined(parts.compactMap { $0 }, separator: " · "),
            badge: flags.isEmpty ? claim.statusWords : "Flagged",
            isUrgent: !flags.isEmpty || isStaff && claim.status == .disputed)
    }

    func item(_ policy: PolicyView) -> WorkItem {
        WorkItem(
            isOfficer ? policy.patientName : policy.insurer, path: policy.path,
            detail: [
                policy.plan.name, isOfficer ? policy.member : policy.patientName, policy.period,
            ]
            .joined(separator: " · "), badge: policy.statusWords)
    }
}

extension ClaimView {
    var path: String { "/claims/\(id)" }
    var content: ClaimContent? { try? ClaimContent(try resource) }
    var isAuthorisation: Bool { (adjudication?.use ?? content?.use) == .preauthorization }

    /// Its first service, and how many follow.
    var title: String {
        guard let lines = content?.lines, let first = lines.first else { return localized("Claim") }
        let services =
            lines.count > 1
            ? localized("\(first.display) and \(lines.count - 1) more") : first.display
        return isAuthorisation ? localized("Authorisation: \(services)") : services
    }

    /// Its patient and its title.
    var caption: String { [patientName, title].filter { !$0.isEmpty }.joined(separator: " · ") }

    fileprivate var billed: Money? { content.flatMap { $0.billed > 0 ? $0.money($0.billed) : nil } }

    /// The amount that matters in its state, and which one that is.
    fileprivate var amountWords: String? {
        if isOutdated != true {
            if isPayable { return "\(Local.number(money(due))) due" }
            if [.paid, .settled].contains(status) { return "\(Local.number(money(paid))) paid" }
        }
        let amount = adjudication.flatMap { $0.billed > 0 ? money($0.billed) : nil } ?? billed
        return amount.map { "\(Local.number($0)) billed" }
    }

    var statusWords: String {
        switch status {
        case .submitted: localized("Sent")
        case .pending: localized("In review")
        case .appealed: localized("Appealed")
        case .disputed: localized("Disputed")
        case .approved: isAuthorisation ? localized("Authorised") : localized("Approved")
        case .partial:
            isAuthorisation ? localized("Authorised in part") : localized("Approved in part")
        case .denied: localized("Denied")
        case .cancelled: localized("Cancelled")
        case .paid where isUnconfirmed == true, .settled where isUnconfirmed == true:
            localized("Payment not confirmed")
        case .paid: localized("Payment sent")
        case .settled: localized("Paid")
        }
    }

    func money(_ minor: Int64) -> Money {
        Money(minor: minor, currency: adjudication?.currency ?? content?.currency ?? "USD")
    }
}

import CairnKit
import ClaimRules

/// Each role's lists of claims.
extension InsuranceHandler {
    /// What waits for the caller.
    func home() async throws -> [PageSection?] {
        if isOfficer {
            return try await officerWork() + [policiesToIssue("Policies to issue")]
        }
        var sections: [PageSection?] = []
        if isInsured {
            let unsigned = try await ownPolicies().filter { $0.actions.contains(.sign) }
            sections.append(list(localized("Policies to sign"), "to-sign", unsigned.map(item)))
        }
        if isBilling { sections.append(try await questionList()) }
        if caller.holds(.registrationClerk) || caller.holds(.pharmacist) {
            sections.append(try await paymentsToConfirm())
        }
        return sections
    }

    func claimsPage() async throws -> Response {
        if isOfficer { return try await officerClaimsPage() }
        let open = ClaimStatus.undecided.union([.approved, .partial])
        let sections: [PageSection?] = [
            {
                $0.paragraph(
                    "To submit a claim or check a policy, open a patient and choose Billing.",
                    style: "lead")
            },
            try await questionList(), try await paymentsToConfirm(),
            caller.holds(.pharmacist) ? try await recentDispenses() : nil,
            try await claimList("Denied", "denied", order: .closed) { $0.status == .denied },
            try await claimList("With the insurer", "open", empty: "No claim is open.") {
                $0.isClaim(open)
            },
            try await claimList("Closed", "closed", order: .closed) {
                $0.isClaim([.settled, .cancelled])
            },
        ]
        return await page("Billing", sections)
    }

    func insurancePage() async throws -> Response {
        let sections = [
            list(
                localized("Policies"), "policies",
                try await ownPolicies().map(item),
                empty: localized("You have no policy here yet. Ask at reception to add one.")),
            try await ownClaims(
                localized("Bills sent to your insurer"), of: nil,
                empty: localized(
                    "When somebody bills your insurer, you will see here who pays what.")),
        ]
        return await page(localized("Insurance"), sections)
    }

    /// Those of the caller and their wards.
    private func ownPolicies() async throws -> [PolicyView] {
        let own = try service.viewer.entries(about: reader.request.own, isPolicy: true)
        return try await service.policyRegister.views(of: own.map(\.id), reader)
    }

    private func paymentsToConfirm() async throws -> PageSection? {
        try await claimList("Payments to confirm", "to-confirm") { $0.status == .paid }
    }

    private func questionList() async throws -> PageSection? {
        let (ids, part) = try listPage(of: listed(service.questions.unanswered()), "to-answer")
        return list(
            "Questions from insurers", "to-answer", try await items(of: ids),
            part: (part, "/claims"))
    }

    /// A patient's claims, or those of the caller and their wards.
    func ownClaims(_ title: String, of patient: String?, empty: String) async throws -> PageSection?
    {
        let subjects = try patient.flatMap { try service.viewer.subjects($0, reader) }
        let all = try await service.viewer.claims(
            reader, about: subjects ?? reader.request.own, status: [], limit: .max)
        let (claims, part) = try listPage(of: all, "claims")
        return list(title, "claims", claims.map(item), empty: empty, part: (part, call.path))
    }

    /// How a list of claims or policies is ordered.
    enum CaseOrder {
        case oldestFirst, newestFirst
        /// The newest first, of a list that only grows and so is not counted.
        case closed
    }

    /// A page of the member's claims at some stages.
    func claimList(
        _ title: String, _ id: String, empty: String? = nil, order: CaseOrder = .newestFirst,
        where isWanted: (CaseStage) -> Bool
    ) async throws -> PageSection? {
        let (ids, part) = try casePage(id, order: order, where: isWanted)
        return list(title, id, try await items(of: ids), empty: empty, part: (part, "/claims"))
    }

    /// The claims or policies of the page that a query parameter asks for.
    func casePage(_ parameter: String, order: CaseOrder, where isWanted: (CaseStage) -> Bool)
        throws -> (rows: [Identifier], page: ListPage)
    {
        guard order == .closed else {
            let all = try listed(service.cases.ids(where: isWanted))
            return try listPage(of: order == .oldestFirst ? all.reversed() : all, parameter)
        }
        return try listPage(parameter) { (count: Int) -> [Identifier] in
            var limit = count
            while true {
                let ids = try service.cases.ids(atMost: limit, where: isWanted)
                let shown = try listed(ids)
                if shown.count >= count || ids.count < limit { return Array(shown.prefix(count)) }
                limit *= 2
            }
        }
    }

    private func listed(_ ids: [Identifier]) throws -> [Identifier] {
        try ids.filter { try service.viewer.isListed($0, for: reader) }
    }

    private func items(of ids: [Identifier]) async throws -> [WorkItem] {
        let claims = try await service.viewer.views(
            of: service.ledger.entries(ids), reader, limit: ids.count)
        return isOfficer ? try await items(claims) : claims.map(item)
    }

    /// A titled list; `nil` if there are no items and no `empty` text.
    ///
    /// - Parameter part: which page of a longer list it is, and where the others are.
    func list(
        _ title: String, _ id: String, _ items: [WorkItem], empty: String? = nil,
        part: (page: ListPage, path: String)? = nil
    ) -> PageSection? {
        guard !items.isEmpty || empty != nil else { return nil }
        return { html in
            html.section(title, id: id) { html in
                html.worklist(items, empty: empty ?? "")
                if let part { html.pager(part.page, at: part.path) }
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
            content?.lines.first.map { ServiceDay.words(from: $0.day, to: $0.lastDay) },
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
            if isRefundable { return "\(Local.number(money(-due))) to refund" }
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

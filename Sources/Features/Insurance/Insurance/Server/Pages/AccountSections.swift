import CairnKit
import ClaimRules
import InsuranceContract

/// A policy's account, for its insurer's officers.
extension InsuranceHandler {
    /// Claims or authorised lines on one page. Each is a read in the patient's access log.
    private static let accountRowsMax = 20

    /// `nil` unless the caller is an officer of the policy's insurer.
    private func account(of policy: String?) async throws -> (Account, ClaimFacts)? {
        guard isOfficer, let policy,
            let (_, entry) = try service.ledger.find(policy, isPolicy: true),
            entry.isSigned, service.ledger.isOwn(entry.insurer)
        else { return nil }
        let account = try await service.accountBook.account(policy)
        var facts = ClaimFacts()
        account.inform(&facts, besides: nil)
        return (account, facts)
    }

    /// What is left of the limits and authorisations, and each claim with its entries.
    func accountSection(of policy: PolicyView) async throws -> PageSection? {
        guard let (account, facts) = try await account(of: policy.id) else { return nil }
        let plan = policy.plan
        let years = Set(facts.used.keys).union([Int(today.prefix(4)) ?? 0]).sorted(by: >)
        let limits = years.map { year -> [Cell] in
            let used = facts.used[year] ?? BenefitUse()
            func left(_ spent: Int64, of limit: Int64?) -> Cell {
                guard let limit, limit > 0 else { return .text("None") }
                return .text("\(plan.money(max(0, limit - spent))) left of \(plan.money(limit))")
            }
            return [
                .text("\(year)"), left(used.deductible, of: plan.deductible),
                left(used.paid, of: plan.annualLimit),
            ]
        }
        let authorised = try await authorisations(in: facts, at: policy.path)
        let listing = ClaimListing(claims: try service.ledger.entries(account.order.reversed()))
        let shown = try await paged(listing, "entries", at: policy.path, size: Self.accountRowsMax)
        return { html in
            html.section("Account", id: "account") { html in
                html.table(["Year", "Deductible", "Annual limit"], rows: limits)
                html.table(
                    ["Claim", "State", "Insurer pays", "Paid", "Entries"],
                    rows: shown.views.map(\.accountRow), empty: "Nothing was claimed yet.")
                html.omissions(of: shown)
            }
            authorised?(&html)
        }
    }

    /// What is left of an authorisation, or of those for a claim's services.
    func authorisations(for claim: ClaimView) async throws -> PageSection? {
        guard !claim.isBillWithheld, let (_, facts) = try await account(of: claim.policy)
        else { return nil }
        let codes = Set((claim.content?.lines ?? []).flatMap(\.codes).map(\.code))
        return try await authorisations(in: facts, at: claim.path, codes: codes)
    }

    /// - Parameter codes: of the services to show; `nil` for all.
    private func authorisations(in facts: ClaimFacts, at path: String, codes: Set<String>? = nil)
        async throws -> PageSection?
    {
        let all = zip(facts.grants, Authorisations(facts).grants).filter {
            codes?.contains($0.0.code) != false
        }
        guard !all.isEmpty else { return nil }
        let (grants, part) = try listPage(
            of: Array(all.reversed()), "authorised", size: Self.accountRowsMax)
        let ids = Set(grants.compactMap { Identifier(hex: $0.0.id) })
        let requests = try await service.viewer.views(
            of: service.ledger.entries(ids), reader, limit: ids.count)
        let rows = grants.compactMap { (granted, left) -> [Cell]? in
            // Beside a claim, even its place in the list would reveal a withheld service.
            guard let request = requests.first(where: { $0.id == granted.id }),
                codes == nil || !request.isBillWithheld
            else { return nil }
            return request.row(granted, left: left)
        }
        guard !rows.isEmpty else { return nil }
        return { html in
            html.section("Authorisations", id: "authorised") { html in
                html.table(["Service", "Valid", "Units", "Amount"], rows: rows)
                html.pager(part, at: path)
            }
        }
    }
}

extension ClaimView {
    fileprivate var accountRow: [Cell] {
        let isClaim = adjudication?.use == .claim
        let benefit: Int64 = status == .cancelled ? 0 : adjudication?.benefit ?? 0
        let entries = steps
        return [
            .link(title, path),
            .text(isRefundable ? "\(money(-due)) to refund" : statusWords),
            .text(isClaim ? "\(money(benefit))" : nil), .text(isClaim ? "\(money(paid))" : nil),
            .content { $0.claimSteps(entries) },
        ]
    }

    /// One line of this authorisation.
    fileprivate func row(_ granted: Authorisations.Grant, left: Authorisations.Grant) -> [Cell] {
        let service = adjudication?.lines.first { $0.sequence == granted.line }?.display
        let days = [
            granted.firstDay.map { "from " + Local.date($0) },
            granted.lastDay.map { "until " + Local.date($0) },
        ].compactMap { $0 }
        let units = [left, granted].map { "\(ExactDecimal($0.thousandths, places: 3).trimmed)" }
        let amount = "\(money(left.amount)) left of \(money(granted.amount))"
        return [
            .link(service ?? title, path),
            .text(days.isEmpty ? "Any day" : days.joined(separator: " ")),
            .text(isBillWithheld ? nil : units.joined(separator: " left of ")),
            .text(granted.amount == Int64.max ? "No limit" : amount),
        ]
    }
}

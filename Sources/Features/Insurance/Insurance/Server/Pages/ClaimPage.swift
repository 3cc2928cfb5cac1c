import CairnKit
import ClaimRules

/// GET /claims/{id}: for staff the adjudication, for the patient the explanation of benefit.
extension InsuranceHandler {
    func claimPage() async throws -> Response {
        let claim = try await service.viewer.claim(reader, id)
        let isStaff = isOfficer || isBilling
        var buttons: [(action: ClaimAction?, label: String, path: String)] = [
            (.decide, "Decide", "decide"), (.pay, "Pay", "pay"),
            (.confirm, "Confirm payment", "confirm"), (.correct, "Correct", "correct"),
            (.refund, "Record refund", "refund"), (.reopen, "Reopen", "reopen"),
            (.cancel, "Cancel claim", "cancel"), (.appeal, localized("Appeal"), "appeal"),
            (.dispute, localized("I did not receive this"), "dispute"),
        ]
        buttons.removeAll { $0.action.map(claim.actions.contains) == false }
        if !isOfficer, isBilling, claim.hasRest, try service.parties.insurers().count > 1 {
            buttons.append((nil, "Bill a second insurer", "secondary"))
        }
        let primary: [ClaimAction?] = [.decide, .pay, .confirm, .refund]
        let questions = isStaff ? try await questionSection(claim) : nil
        let authorised = try await authorisations(for: claim)
        let coverage = try await coverage(of: claim)
        let others = try await otherClaims(beside: claim)
        let section: PageSection = { [buttons] html in
            html.element("p", [("class", "lead"), ("id", "outcome")]) { html in
                html.element("strong", claim.statusWords + ". ")
                html.text(claim.sentence(isForPatient: !isStaff))
            }
            if let name = claim.departed {
                html.element("p", [("id", "departed")], localized("\(name) has left the network."))
            }
            if let words = claim.withheldWords { html.element("p", [("id", "withheld")], words) }
            html.element("p", [("class", "buttons")]) { html in
                for (action, label, path) in buttons {
                    html.linkButton(
                        label, "\(claim.path)/\(path)", isPrimary: primary.contains(action))
                }
                if isOfficer, let policy = claim.policy {
                    html.linkButton("Policy account", "/policies/\(policy)#account")
                }
            }
            if isOfficer { html.referral(of: claim, coverage: coverage) }
            html.claimFacts(claim)
            html.claimLines(claim, isForPatient: !isStaff)
            authorised?(&html)
            questions?(&html)
            if isOfficer { html.citedRecords(of: claim) }
            others?(&html)
            html.claimHistory(claim)
        }
        return await page(claim.title, [section])
    }

    /// For an officer: the period of the policy that a claim's services lie outside.
    func coverage(of claim: ClaimView) async throws -> String? {
        guard isOfficer, claim.adjudication?.reasons.contains(.outsideCoverage) == true,
            let policy = claim.policy.flatMap({ Identifier(hex: $0) })
        else { return nil }
        return try await service.policyRegister.views(of: [policy], reader).first?.period
    }
}

extension ClaimView {
    /// Whether the patient is left with a share that another policy may cover.
    var hasRest: Bool {
        [.approved, .partial, .denied, .paid, .settled].contains(status) && !isAuthorisation
            && adjudication?.patientShare ?? 0 > 0
    }

    /// The lines of an adjudication. An outcome of release 0.8.0 or earlier lacks their last days
    /// and quantities, which the bill then gives.
    func shownLines(of result: Adjudication?) -> [LineOutcome] {
        var lines = result?.lines ?? []
        for (place, billed) in zip(lines.indices, content?.lines ?? [])
        where (lines[place].sequence, lines[place].day) == (billed.sequence, billed.day) {
            if billed.lastDay > billed.day { lines[place].lastDay = billed.lastDay }
            if billed.quantity != ExactDecimal(1) { lines[place].quantity = "\(billed.quantity)" }
        }
        return lines
    }

    /// Its history, oldest first.
    var steps: [ClaimStep] {
        let first: ClaimStep = (submittedMs, localized("Submitted by \(provider)"), nil)
        return [first] + events.map { (atMs: $0.atMs, words: words(for: $0), text: $0.text) }
    }

    fileprivate func words(for event: ClaimEvent) -> String {
        let amount = Local.number(money(event.amount ?? 0))
        return switch event.kind {
        case .adjudicated: localized("Checked against the plan")
        case .decided: localized("Decided by an officer")
        case .appealed: localized("The patient appealed")
        case .disputed: localized("The patient disputed the service")
        case .paid: localized("\(insurer) signed a payment of \(amount)")
        case .reopened: localized("Reopened for a new decision")
        case .reversed where (event.amount ?? 0) > 0:
            localized("Reversed, and \(amount) moved to the corrected claim")
        case .reversed: localized("Reversed")
        case .carried: localized("\(amount) carried over from the replaced claim")
        case .refunded: localized("\(insurer) received a refund of \(amount)")
        }
    }

    fileprivate func sentence(isForPatient: Bool) -> String {
        if isUnconfirmed == true {
            return localized("Do not transfer or book it until enough members have confirmed it.")
        }
        if departed == insurer, isOutdated == true || ClaimStatus.undecided.contains(status) {
            return localized("This claim must be settled with \(insurer) directly.")
        }
        if isOutdated == true {
            return localized(
                "\(insurer) has newer details, which have not arrived. Amounts may be out of date.")
        }
        let refund =
            due < 0
            ? " "
                + localized(
                    "\(provider) owes the insurer a refund of \(Local.number(money(-due))).") : ""
        switch status {
        case .submitted where isHeld: return localized("It has not been sent.")
        case .submitted: return localized("\(insurer) has not answered yet.")
        case .pending: return localized("An officer of \(insurer) will decide.")
        case .appealed:
            return localized("An officer of \(insurer) will look at the decision again.")
        case .disputed:
            return localized("An officer of \(insurer) will check whether the service was given.")
        case .cancelled: return localized("\(provider) withdrew or replaced this claim.") + refund
        default: break
        }
        guard let result = adjudication, result.use == .claim else {
            return status == .denied
                ? localized("The reasons are below.") : localized("Nothing has been billed yet.")
        }
        func amount(_ minor: Int64) -> String {
            minor > 0 ? Local.number(money(minor)) : localized("nothing", context: "amount to pay")
        }
        let billed = Local.number(money(result.billed))
        let share = amount(result.patientShare)
        return localized("\(provider) billed \(billed). \(insurer) pays \(amount(result.benefit)).")
            + " " + (isForPatient ? localized("You pay \(share).") : "The patient pays \(share).")
            + refund
    }
}

extension ServiceDay {
    /// A day, or a period if it has a later last day.
    static func words(from day: String, to last: String?) -> String {
        guard let last, last > day else { return Local.date(day) }
        return localized("from \(Local.date(day)) to \(Local.date(last))")
    }
}

/// A line of a claim's history: when, what happened, and what somebody wrote.
typealias ClaimStep = (atMs: UInt64, words: String, text: String?)

extension HTML {
    /// A list of names and values in the style of these pages.
    mutating func insuranceFacts(_ list: [(String, String?)]) {
        facts(list, style: "facts insurance-facts")
    }

    fileprivate mutating func claimFacts(_ claim: ClaimView) {
        insuranceFacts([
            (localized("Patient"), claim.patientName), (localized("Provider"), claim.provider),
            (localized("Insurer"), claim.insurer),
            (localized("Plan", context: "insurance"), claim.policy == nil ? nil : claim.planName),
            (
                claim.isAuthorisation ? localized("Request number") : localized("Claim number"),
                claim.id
            ),
        ])
    }

    /// Why a claim waits for an officer.
    mutating func referral(of claim: ClaimView, coverage: String?) {
        guard ClaimStatus.queue.contains(claim.status) else { return }
        let decided = claim.events.lastIndex { $0.kind == .adjudicated || $0.kind == .decided }
        var causes = [String]()
        for event in claim.events.dropFirst(decided ?? 0)
        where [.appealed, .disputed, .reopened].contains(event.kind) {
            causes.append(claim.words(for: event) + (event.text.map { ": " + $0 } ?? ""))
        }
        if let result = claim.adjudication, result.status == .pending, !claim.events.isReopened {
            causes += result.claimReasons.filter(\.needsOfficer).map(\.words)
            for line in result.lines {
                causes += line.reasons.filter(\.needsOfficer).map { "\(line.display): \($0.words)" }
            }
        }
        if claim.events.isReopened, claim.adjudication?.reasons.contains(.refundOpen) == true {
            causes.append(AdjudicationReason.refundOpen.words)
        }
        if let coverage { causes.append("The policy runs \(coverage).") }
        section("Why it needs a decision", id: "referral") { html in
            for cause in causes { html.paragraph(cause, style: "typed") }
            guard claim.events.isReopened else { return }
            html.paragraph(
                "A change to another claim on the policy can reopen this one. An approval applies "
                    + "the plan to the account as it is now.", style: "quiet")
        }
    }

    /// The lines with their shares and reasons.
    mutating func claimLines(_ claim: ClaimView, isForPatient: Bool) {
        guard let full = claim.adjudication else { return }
        var result = full
        result.lines = claim.shownLines(of: claim.proposal ?? full)
        if isForPatient { result = result.withoutIndicators }
        let isPending = result.status == .pending
        var columns: [(name: String, part: (LineOutcome) -> Int64)] = [
            (localized("Billed"), { $0.billed })
        ]
        let isUninsured = full.lines.contains { $0.reasons.contains(.noPolicy) }
        if !(isPending && (isForPatient || isUninsured)), result.use != .preauthorization,
            claim.status != .cancelled
        {
            let rare: [(name: String, part: (LineOutcome) -> Int64)] = [
                (localized("Other insurer"), { $0.otherPayer }),
                (localized("Not payable"), { $0.writtenOff }),
            ]
            columns += rare.filter { result.sum($0.part) > 0 }
            columns.append(
                (isForPatient ? localized("You pay") : "Patient pays", { $0.patientShare }))
            columns.append((localized("Insurer pays"), { $0.benefit }))
        }
        if claim.proposal != nil, columns.count > 1 {
            let former = Dictionary(full.lines.map { ($0.sequence, $0.benefit) }) { $1 }
            columns.append(("Insurer, before", { former[$0.sequence] ?? 0 }))
        }
        let title =
            claim.proposal != nil || isPending && columns.count > 1 && !claim.events.isReopened
            ? "Services, as the plan would pay them" : localized("Services")
        section(title, id: "lines") { html in
            let general = result.claimReasons.filter { $0 != .totalMismatch }.map {
                localized(key: $0.words)
            }
            for note in general + result.notes { html.paragraph(note, style: "typed") }
            html.element("table", [("class", "claim-lines")]) { html in
                html.element("thead") { html in
                    html.element("tr") { html in
                        for name in [localized("Service")] + columns.map(\.name) {
                            html.element("th", [("scope", "col")], name)
                        }
                    }
                }
                func amounts(_ html: inout HTML, _ amount: ((LineOutcome) -> Int64) -> Int64) {
                    for (name, part) in columns {
                        html.element(
                            "td", [("data-label", name)],
                            Local.number(result.money(amount(part)).decimalText))
                    }
                }
                html.element("tbody") { html in
                    for line in result.lines {
                        html.element("tr") { html in
                            html.element("th", [("scope", "row")]) {
                                $0.service(line, showsCode: !isForPatient)
                            }
                            amounts(&html) { $0(line) }
                        }
                    }
                }
                html.element("tfoot") { html in
                    html.element("tr") { html in
                        html.element(
                            "th", [("scope", "row")], localized("Total in \(result.currency)"))
                        amounts(&html) { result.sum($0) }
                    }
                }
            }
        }
    }

    private mutating func service(_ line: LineOutcome, showsCode: Bool) {
        text(line.display)
        let code = showsCode && line.code != line.display.uppercased() ? " · \(line.code)" : ""
        let quantity = line.quantity.map { " · " + localized("Quantity: \(Local.number($0))") }
        let period = ServiceDay.words(from: line.day, to: line.lastDay)
        paragraph(period + (quantity ?? "") + code, style: "quiet")
        if let days = line.duplicateDays {
            element("p", localized("Already claimed: \(Local.joined(days.map(Local.date)))"))
        }
        let refused = (line.refusedDays ?? []).filter { line.duplicateDays?.contains($0) != true }
        if !refused.isEmpty {
            element("p", localized("Not accepted: \(Local.joined(refused.map(Local.date)))"))
        }
        for reason in line.reasons {
            element("p", [("data-reason", reason.rawValue)]) { html in
                if reason.isIndicator { html.element("span", [("class", "badge urgent")], "Flag") }
                html.text(localized(key: reason.words))
            }
        }
    }

    fileprivate mutating func citedRecords(of claim: ClaimView) {
        let records = claim.cited
        section("Cited records", id: "cited") { html in
            if records.isEmpty {
                html.paragraph("The provider shares no cited record.", style: "quiet")
            }
            for (index, record) in records.enumerated() {
                let json = try? JSONDocument(parsing: [UInt8](record.json)).root
                let reading = json.map(Reading.init)
                let parts: [String?] = [
                    json?.resourceType.map(Reading.words),
                    reading?.time.start.map(Local.date),
                    record.isVerified
                        ? "Verified against the ledger" : "Not verified against the ledger",
                ]
                html.element("details", [("class", "cited")]) { html in
                    html.element("summary") { html in
                        html.element(
                            "span", [("class", record.isVerified ? "mark full" : "mark bad")], "")
                        html.element("strong", reading?.title ?? record.reference)
                        html.element(
                            "span", [("class", "quiet")],
                            parts.compactMap { $0 }.joined(separator: " · "))
                    }
                    html.element("code", String(decoding: record.json, as: UTF8.self))
                    let proof = "/api/v1/claims/\(claim.id)/proofs/\(index + 1)"
                    html.element("p", [("class", "buttons")]) {
                        $0.element(
                            "a", [("href", proof), ("download", ""), ("class", "button")],
                            "Download proof")
                    }
                }
            }
        }
    }

    fileprivate mutating func claimHistory(_ claim: ClaimView) {
        section(localized("History"), id: "history") { html in
            html.claimSteps(claim.steps)
            if claim.status == .settled, claim.events.contains(where: { $0.kind == .paid }) {
                html.paragraph(
                    localized("\(claim.provider) has confirmed the payment."), style: "quiet")
            }
        }
    }

    mutating func claimSteps(_ steps: [ClaimStep]) {
        element("ol", [("class", "claim-history")]) { html in
            for step in steps {
                html.element("li") { html in
                    html.time(ms: Int64(clamping: step.atMs))
                    html.element("div") { html in
                        html.text(step.words)
                        if let text = step.text, !text.isEmpty {
                            html.paragraph(text, style: "typed quiet")
                        }
                    }
                }
            }
        }
    }
}

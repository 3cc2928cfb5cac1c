import CairnKit
import ClaimRules
import FoundationEssentials
import InsuranceContract

/// Shows claims to each role, and carries out providers' and patients' actions on those claims.
struct ClaimViewer: InsurancePart {
    let insurance: InsuranceService

    /// The longest list.
    static let listMax = 1_000
    /// Claims on a policy in one answer to the patient's member.
    private static let policyClaimsMax = 200

    /// The provider's view, from the last report that it has fetched.
    func view(
        _ id: Identifier, _ entry: WireInsuranceEntry, claim: StoredVersion, report: ClaimReport?
    ) throws -> ClaimView {
        var view = try view(id, entry, claim: Data(claim.content), outcome: report?.outcome)
        if report?.outcome?.commitment ?? Data() != entry.commitment { view.isOutdated = true }
        return view
    }

    func view(_ id: Identifier, _ entry: WireInsuranceEntry, claim: Data, outcome: Data?) throws
        -> ClaimView
    {
        var view = ClaimView(
            id: "\(id)", status: ClaimStatus(entry),
            provider: try parties.name(of: Identifier(entry.member))
                + (ForwardedClaim.payee(of: claim).map { " (\($0))" } ?? ""),
            insurer: try parties.name(of: Identifier(entry.insurer)), submittedMs: entry.sinceMs,
            claim: claim)
        view.departed = try insurance.departures.departed(from: entry)
        if try insurance.payments.isUnconfirmed(id, entry) { view.isUnconfirmed = true }
        if try state.overlay.openReversal(of: id) ?? id != id { view.isReversalOpen = true }
        guard let outcome: ClaimOutcome = try outcome?.decoded() else {
            view.patientName = try view.resource["patient"]?["display"]?.string ?? ""
            return view
        }
        view.patientName = outcome.patientName
        view.policy = outcome.policy
        view.planName = outcome.planName
        view.officer = outcome.officer
        view.adjudication = outcome.adjudication
        // The file of a reopened claim keeps its decision, but nothing is granted now.
        if entry.status == .pending { view.adjudication?.status = .pending }
        view.events = outcome.events
        return view
    }

    /// The insurer's view, with the patient's statements.
    private func view(_ id: Identifier, _ entry: WireInsuranceEntry, _ file: ClaimFile) throws
        -> ClaimView
    {
        var view = try view(id, entry, claim: file.submission.claim.content, outcome: file.outcome)
        for (place, event) in view.events.enumerated() {
            view.events[place].text = file.statements[event.kind.rawValue] ?? event.text
        }
        return view
    }

    /// A claim of this member as provider or insurer; `nil` if the caller may not see it.
    ///
    /// - Parameter fetches: whether the claim is read singly, not in a list. The view then includes
    ///   its cited and withheld records, and an outcome that has not arrived yet is fetched.
    /// - Parameter withheld: the bills whose services an officer may not see.
    private func localView(
        _ id: Identifier, _ entry: WireInsuranceEntry, _ reader: RecordReader,
        fetches: Bool = false,
        withheld bills: [Identifier: WithheldRecord.Reason]
    ) async throws -> ClaimView? {
        var found: ClaimView?
        if parties.isOfficer(reader), let file = try await insurance.decider.file(id, entry) {
            try insurance.citedCopies.note(fetches ? .opening : .listing, of: entry, reader)
            found = try view(id, entry, file)
            if fetches { found?.proposal = try await insurance.settler.proposal(id, entry, file) }
            if let reason = bills[id] {
                try found?.withholdServices(because: reason)
            } else if fetches {
                let (claim, cited) = try await insurance.citedCopies.openings(
                    id, entry, file, by: reader)
                found?.claim = claim.content
                found?.cited = cited.map {
                    CitedRecord(reference: $0.reference, json: $0.content, isVerified: $1)
                }
            }
            let actions = try officerActions(entry, isRefundable: found?.isRefundable == true)
            found?.actions = actions
        }
        guard let record = try source(of: entry, reader) else { return found }
        var entry = entry
        if found == nil {
            let claim = try await insurance.submitter.submitted(entry)
            var report: ClaimReport? = try await store.read(id.fileName(isInsurers: false))
            if fetches, report?.revision != entry.revision, entry.status != .submitted {
                // The worker tries again, and reports what fails.
                do { report = try await insurance.worker.catchUp(claim: id) } catch {
                    insurance.worker.putOff(id)
                }
                entry = try await self.ledger.entry(id)
            }
            found = try view(id, entry, claim: claim, report: report)
            if fetches {
                found?.withheld = try await insurance.discloser.withheld(
                    claim, entry, report, reader)
            }
            if !parties.isStaff(reader) {
                let plain = found?.adjudication?.withoutIndicators
                found?.adjudication = plain
            }
        }
        if parties.isStaff(reader) { found?.actions.formUnion(try staffActions(entry)) }
        if try await speaks(reader, for: record.data.subject) {
            found?.actions.formUnion(try patientActions(entry))
        }
        return found
    }

    /// The entries whose Claim or Coverage is about one of these patients, newest first.
    func entries(about subjects: some Sequence<Identifier>, isPolicy: Bool) throws
        -> [(id: Identifier, entry: WireInsuranceEntry)]
    {
        let type = isPolicy ? "Coverage" : "Claim"
        return try subjects.flatMap { try records.index.records(ofSubject: $0, type: type) }
            .compactMap { row -> (id: Identifier, entry: WireInsuranceEntry)? in
                guard let (id, entry) = try ledger.find(row.fhirID, isPolicy: isPolicy),
                    Identifier(entry.record) == row.record
                else { return nil }
                return (id, entry)
            }.sorted { CasePlace($0) > CasePlace($1) }
    }

    /// The patients that a list is about; `nil` for all that the caller's roles reach.
    func subjects(_ patient: String?, _ reader: RecordReader) throws -> Set<Identifier>? {
        guard let patient else {
            return parties.isStaff(reader) || parties.isOfficer(reader) ? nil : reader.request.own
        }
        let found = try reader.cited(patient.hasPrefix("Patient/") ? patient : "Patient/" + patient)
        guard found != nil || !parties.isOfficer(reader) else {
            throw NodeError(
                .unprocessable, "an insurer does not file patients under their providers' ids",
                hint: "search by name on the console's page /find-claims, or by that id with "
                    + "GET /fhir/Claim?patient=ID")
        }
        return Set([found?.data.subject].compactMap { $0 })
    }

    /// The newest claims that the caller may see.
    ///
    /// - Parameters:
    ///   - subjects: `nil` for all patients.
    ///   - status: empty for all.
    ///   - last: the last claim of the page before.
    func claims(
        _ reader: RecordReader, about subjects: Set<Identifier>?, status: Set<ClaimStatus>,
        after last: CasePlace? = nil, limit: Int
    ) async throws -> [ClaimView] {
        let ids =
            try subjects.map { subjects in
                try entries(about: subjects, isPolicy: false).filter { CasePlace($0).follows(last) }
                    .filter { status.isEmpty || status.contains(ClaimStatus($0.entry)) }.map(\.id)
            } ?? insurance.cases.ids(at: { $0.follows(last) }, where: { $0.isClaim(status) })
        var views = [ClaimView]()
        var rest = ids[...]
        while views.count < limit, !rest.isEmpty {
            let some = rest.prefix(min(limit, Self.listMax))
            rest = rest.dropFirst(some.count)
            views += try await self.views(
                of: ledger.entries(some), reader, limit: limit - views.count)
        }
        // An unreachable insurer must not keep local claims from being listed.
        for (id, policy) in try ownPolicies(reader, about: subjects) {
            let more = try await claims(on: id, policy, reader)
            let known = Set(views.map(\.id))
            views += more.filter {
                !known.contains($0.id) && (status.isEmpty || status.contains($0.status))
            }
        }
        let placed = views.compactMap { view in view.place.map { (place: $0, view: view) } }
        return placed.filter { $0.place.follows(last) }.sorted { $0.place > $1.place }
            .prefix(limit).map(\.view)
    }

    /// The first of this member's claims that the caller may see, as a list shows them.
    func views(of claims: [CaseEntry], _ reader: RecordReader, limit: Int) async throws
        -> [ClaimView]
    {
        let bills = try await insurance.withholder.withheldBills(
            among: claims, atMost: limit, from: reader)
        var views = [ClaimView]()
        for (id, entry) in claims where views.count < limit {
            if let view = try await localView(id, entry, reader, withheld: bills) {
                views.append(view)
            }
        }
        return views
    }

    func claim(_ reader: RecordReader, _ text: String) async throws -> ClaimView {
        let (id, _) = try ledger.entry(text, isPolicy: false)
        // After a failure the worker tries again.
        _ = await logged("following a Claim", expecting: .unavailable, .conflict) {
            try await insurance.follower.follow(id)
        }
        let entry = try await ledger.entry(id)
        let bills = try await insurance.withholder.withheldBills(among: [(id, entry)], from: reader)
        if let view = try await localView(id, entry, reader, fetches: true, withheld: bills) {
            return view
        }
        for (policy, signed) in try ownPolicies(reader) where signed.insurer == entry.insurer {
            if let view = try await claims(on: policy, signed, reader, only: id).first {
                return view
            }
        }
        reader.noteAbsence()
        throw InsuranceLedger.missing(isPolicy: false)
    }

    // MARK: Other providers' claims on a patient's policy

    /// The signed policies of the caller and their wards. Other providers' claims have no labels
    /// here, so a guardian who is denied any sensitivity class gets no policies for that ward.
    private func ownPolicies(_ reader: RecordReader, about subjects: Set<Identifier>? = nil) throws
        -> [(id: Identifier, entry: WireInsuranceEntry)]
    {
        let own = reader.request.own.filter {
            reader.request.unseen[$0] == nil && subjects?.contains($0) != false
        }
        return try entries(about: own, isPolicy: true).filter(\.entry.isSigned)
    }

    private func claims(
        on id: Identifier, _ policy: WireInsuranceEntry, _ reader: RecordReader,
        only claim: Identifier? = nil
    ) async throws -> [ClaimView] {
        guard let coverage = try source(of: policy, reader) else { return [] }
        var question = InsuranceCall.PolicyClaims(policy: "\(id)", claim: claim.map { "\($0)" })
        var views = [ClaimView]()
        repeat {
            let some: [ClaimView] =
                if claim == nil {
                    try await insurance.calls.askIfReachable(policy.insurer, .claims, question)
                        ?? []
                } else { try await insurance.calls.ask(policy.insurer, .claims, question) }
            // An insurer with an earlier release repeats its first answer.
            let known = Set(views.map(\.id))
            let new = some.filter { !known.contains($0.id) }
            views += new
            question.after = new.count < Self.policyClaimsMax ? nil : new.last?.id
        } while question.after != nil
        let decides = try await speaks(reader, for: coverage.data.subject)
        return views.map { view in
            var view = view
            view.actions.formIntersection(decides ? [.appeal, .dispute] : [])
            view.policy = "\(id)"
            return view
        }
    }

    /// At the insurer: the other providers' claims on a policy, for the patient's member.
    func claims(_ asked: InsuranceCall.PolicyClaims, for asker: Identifier) async throws
        -> [ClaimView]
    {
        let (policy, _) = try await insurance.calls.addressed(
            asked.policy, by: asker, isPolicy: true)
        let all = try await insurance.accountBook.account("\(policy)").claims.keys
            .filter { asked.claim == nil || asked.claim == "\($0)" }
            .compactMap { id in try state.overlay.insurance(id).map { (id, $0) } }
            .filter { Identifier($0.1.member) != asker }
        let sorted = all.sorted { ($0.1.sinceMs, $0.0) > ($1.1.sinceMs, $1.0) }
        let last = sorted.firstIndex { asked.after == "\($0.0)" } ?? -1
        var views = [ClaimView]()
        for (id, entry) in sorted.dropFirst(last + 1) where views.count < Self.policyClaimsMax {
            guard let file = try await insurance.decider.file(id, entry) else { continue }
            var view = try view(id, entry, file)
            view.claim = Data(try view.resource.setting(["contained": nil]).bytes)
            view.adjudication = view.adjudication?.withoutIndicators
            view.actions = try patientActions(entry)
            views.append(view)
        }
        return views
    }

    // MARK: Steps

    /// The patient appeals against a decision, or disputes a service that they never received.
    func object(_ reader: RecordReader, _ id: String, text: String, isDispute: Bool)
        async throws -> ClaimView
    {
        let view = try await claim(reader, id)
        let (id, entry) = try ledger.entry(id, isPolicy: false)
        let about =
            ledger.isOwn(entry.member)
            ? entry : try view.policy.map { try self.ledger.entry($0, isPolicy: true).1 }
        guard let about, try await speaks(reader, for: source(of: about, reader)?.data.subject)
        else {
            throw NodeError(.forbidden, "only the patient or their guardian can appeal or dispute")
        }
        guard entry.status != .submitted else {
            throw ClaimDecider.conflict(entry, "the insurer has not answered yet")
        }
        let objection = InsuranceCall.Objection(
            claim: view.id, policy: view.policy, isDispute: isDispute,
            text: try InsuranceService.checked(text, "statement"))
        let report: ClaimReport = try await insurance.calls.ask(entry.insurer, .object, objection)
        try await access.note(
            .insurance, by: reader.request.caller.person,
            for: source(of: about, reader)?.data.subject)
        _ = try await self.ledger.entry(id, revision: report.revision)
        return try await claim(reader, view.id)
    }

    /// The provider withdraws a claim, which frees its services. A payment must then be refunded.
    @discardableResult
    func cancel(_ reader: RecordReader, _ text: String) async throws -> ClaimView {
        let (id, entry) = try providers(text, reader)
        if entry.status != .cancelled {
            try ledger.requireCancellable(entry)
            try await ledger.act(.cancel(true), on: id, for: reader.request.caller.person)
        }
        return try await claim(reader, text)
    }

    /// The payee signs that the payment has arrived.
    @discardableResult
    func confirmPayment(_ reader: RecordReader, _ text: String) async throws -> ClaimView {
        let (id, entry) = try providers(text, reader)
        if entry.payment != .received {
            guard entry.payment == .sent else {
                throw ClaimDecider.conflict(entry, "the insurer has signed no payment")
            }
            try await insurance.payments.settle([entry])
            try await insurance.escrowPayments.requireOutOfEscrow(id, entry)
            try await ledger.act(
                .confirm(entry.approval), on: id, for: reader.request.caller.person)
        }
        try await insurance.payments.settle([entry])
        return try await claim(reader, text)
    }

    /// A claim of this provider, for its staff.
    func providers(_ text: String, _ reader: RecordReader) throws
        -> (Identifier, WireInsuranceEntry)
    {
        try parties.requireStaff(reader)
        let (id, entry) = try ledger.entry(text, isPolicy: false)
        guard try source(of: entry, reader) != nil else {
            throw InsuranceLedger.missing(isPolicy: false)
        }
        return (id, entry)
    }

    /// A proof file that verifies offline: of the Claim (0), or of a cited record (from 1).
    func proof(_ reader: RecordReader, _ text: String, number: Int) async throws -> [UInt8] {
        try parties.requireOfficer(reader)
        let (id, entry) = try ledger.entry(text, isPolicy: false)
        guard let file = try await insurance.decider.file(id, entry) else {
            throw InsuranceLedger.missing(isPolicy: false)
        }
        try insurance.citedCopies.note(.opening, of: entry, reader)
        if let reason = try await insurance.withholder.withheldBills(
            among: [(id, entry)], from: reader)[id]
        {
            throw NodeError(
                reason == .billWithdrawn ? .notFound : .unavailable,
                "withheld: " + WithheldRecord("Claim/\(id)", reason).words)
        }
        let (claim, cited) = try await insurance.citedCopies.openings(id, entry, file, by: reader)
        guard (0...cited.count).contains(number) else {
            throw NodeError(.notFound, "the claim cites \(cited.count) records")
        }
        let opening = ([claim] + cited.map(\.opening))[number]
        guard !opening.secret.isEmpty else {
            throw NodeError(
                .notFound, "the provider shares only this claim's bill, and a proof needs all of it"
            )
        }
        let question = InsuranceCall.Proof(
            claim: "\(id)", record: opening.record, version: opening.version)
        let bare: Data = try await insurance.calls.ask(entry.member, .proof, question)
        var proof = try ProofFile.read([UInt8](bare))
        proof.opening.secret = Data(Hex.decode(opening.secret) ?? [])
        proof.opening.content = opening.content
        return ProofFile.bytes(proof)
    }
}

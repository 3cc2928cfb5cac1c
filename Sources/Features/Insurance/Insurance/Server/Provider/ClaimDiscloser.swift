import CairnKit
import ClaimRules
import FoundationEssentials
import InsuranceContract
import Sharing

/// The parts of a claim that may be disclosed to its insurer at one moment.
struct Selection {
    var ground = Disclosure.Ground.agreement
    /// The cited records that may be disclosed, and the Claim if it is more than its bill.
    var permitted: [FoundRecord] = []
    var withheld: [WithheldRecord] = []
    /// The cited visits and dispenses that are withheld only for their text.
    var outlines: [Evidence.Outline] = []

    /// Whether not even the bill may be disclosed.
    var isHeld: Bool { withheld.contains { $0.reason == .billNotPermitted } }
}

/// Discloses to the insurer those records cited by a claim that the patient permits. They leave the
/// provider only as a `Disclosure`.
struct ClaimDiscloser: InsurancePart {
    let insurance: InsuranceService

    /// As many as an order may attach.
    private static let citedMax = 256

    /// A literal reference, and the record if it is this member's and the reader may pass it on.
    typealias Cited = (reference: String, found: FoundRecord?)

    /// The records that a claim cites directly. Records that these refer to in turn are not
    /// disclosed, nor are the Patient and other claims.
    ///
    /// - Parameter isNew: whether to refuse another patient's record. For an existing claim, the
    ///   record may have been moved to another patient since.
    func cited(by claim: JSONView, _ reader: RecordReader, isNew: Bool = false) throws -> [Cited] {
        // A clerk bills for diagnoses that she may not read.
        let reader = reader.withoutRoleLimits().beyondTreatingTeam
        func find(_ text: String?) throws -> FoundRecord? {
            guard case .relative(let type, let id, _) = ReferenceTarget(text ?? "") else {
                return nil
            }
            return try reader.referenced(type: type, id: id)
        }
        let subject = try find(claim.reference("patient")?.literal)?.data.subject
        let texts = claim.members.filter { !$0.key.isString("contained") }
            .flatMap(\.value.references)
        var all = [Cited]()
        for text in texts where !all.contains(where: { $0.reference == text }) {
            guard case .relative(let type, _, _) = ReferenceTarget(text),
                !["Patient", "Claim", "Binary"].contains(type)
            else { continue }
            guard all.count < Self.citedMax else {
                throw NodeError(
                    .tooLarge, "a claim may cite \(Self.citedMax) records", hint: "split the claim")
            }
            guard let found = try find(text), found.data.share == nil,
                try reader.judge(found, .export).decision.isPermitted
            else {
                all.append((text, nil))
                continue
            }
            // A pharmacy files a dispense under a subject id that has no local Patient.
            if let other = found.data.subject, other != subject,
                try !records.index.records(ofSubject: other, type: "Patient").isEmpty
            {
                if isNew { throw ClaimIntake.misfiled(text) }
                all.append((text, nil))
                continue
            }
            all.append((text, found))
        }
        return all
    }

    /// Applies the patient's labels, objections and consents to a claim.
    ///
    /// - Parameter questions: the insurer's, whose answers are disclosed with the cited records.
    /// - Parameter hasPolicy: is called only if there is something to decide about.
    func select(
        _ stored: StoredVersion, for entry: WireInsuranceEntry, _ reader: RecordReader,
        questions: [ClaimQuestion]? = nil, hasPolicy: () async throws -> Bool
    ) async throws -> Selection {
        guard let record = try records.index.found(record: stored.row.record) else {
            throw InsuranceLedger.missing(isPolicy: false)
        }
        let claim = try JSONDocument(parsing: stored.content).root
        let cited = try cited(by: claim, reader).filter {
            !JSONView.directoryTypes.contains(ReferenceTarget($0.reference).typeName ?? "")
        }
        let bill = try claim.bill
        let classes = try await insurance.classifier.classes(of: bill, in: claim, record, stored)
        guard try permits(record, as: classes, to: entry.insurer) else {
            return Selection(withheld: [.init(record.row.reference, .billNotPermitted)])
        }
        var selection = Selection()
        let isMore = bill.compact != claim.compact
        let answers = try answers(to: questions ?? [], of: record.data.subject)
        let all = cited + (isMore ? [(record.row.reference, record)] : []) + answers
        if !all.isEmpty, try await !hasPolicy() { selection.ground = .consent }
        let terms = try disclosure([], entry, on: selection.ground)
        let refusal: WithheldRecord.Reason = terms.ground == .consent ? .noPolicy : .notPermitted
        func isCitedWithheld() -> Bool {
            selection.withheld.contains { withheld in
                withheld.reason == refusal && cited.contains { $0.reference == withheld.reference }
            }
        }
        for (reference, found) in all {
            guard let found else {
                selection.withheld.append(.init(reference, .unavailable))
                continue
            }
            if found.data.subject == nil {
                selection.withheld.append(.init(reference, .noPatient))
            } else if let obstacle = try insurance.disclosures.obstacle(to: found, in: terms) {
                let isUnclassified = obstacle == .unclassified
                selection.withheld.append(
                    .init(reference, isUnclassified ? .unclassified : refusal))
                if isUnclassified, Evidence.Outline.types.contains(found.row.type) {
                    let resource = try await records.open(found.row, for: .rule).parsed()
                    selection.outlines.append(Evidence.Outline(resource))
                }
            } else if found.row.record == record.row.record, let cause = selection.withheld.first {
                // Withhold the Claim too, since it may describe a withheld record that it cites.
                selection.withheld.append(.init(reference, cause.reason))
            } else if isCitedWithheld(), answers.contains(where: { $0.reference == reference }) {
                // So may an answer.
                selection.withheld.append(.init(reference, refusal))
            } else if !selection.permitted.contains(where: { $0.row.record == found.row.record }) {
                selection.permitted.append(found)
            }
        }
        return selection
    }

    /// The records that answer questions. One that was deleted, or moved to another patient than
    /// the claim's, is not found.
    private func answers(to questions: [ClaimQuestion], of subject: Identifier?) throws -> [Cited] {
        try Set(questions.compactMap(\.answer)).sorted().map { reference in
            guard case .relative(let type, let id, _) = ReferenceTarget(reference),
                let found = try records.index.found(type: type, fhirID: id), !found.row.deleted,
                subject == nil || found.data.subject == subject
            else { return (reference, nil) }
            return (reference, found)
        }
    }

    /// Whether the patient permits a call to tell an insurer about one of her records.
    ///
    /// - Parameter classes: the sensitivity classes of what the call reveals.
    func permits(_ found: FoundRecord, as classes: Choice<Sensitivity> = .none, to insurer: Data)
        throws -> Bool
    {
        var data = found.data
        data.sensitivity = classes
        let terms = try disclosure([], of: found.row.record, to: insurer, on: .agreement)
        return try insurance.disclosures.obstacle(
            to: FoundRecord(row: found.row, data: data), in: terms)
            == nil
    }

    private func disclosure(
        _ records: [Identifier], _ entry: WireInsuranceEntry, on ground: Disclosure.Ground
    ) throws -> Disclosure {
        try disclosure(
            records, of: try Identifier(field: entry.record, of: "claim"), to: entry.insurer,
            on: ground)
    }

    private func disclosure(
        _ records: [Identifier], of topic: Identifier, to insurer: Data,
        on ground: Disclosure.Ground
    ) throws -> Disclosure {
        Disclosure(
            records, to: .role(Role.insurerOfficer.rawValue),
            at: try Identifier(field: insurer, of: "insurer"), for: .hpaymt, on: ground,
            topic: topic)
    }

    /// Shares the permitted records. One already shared for another claim is not shared again.
    func disclose(_ selection: Selection, for entry: WireInsuranceEntry) async throws -> Evidence {
        var evidence = Evidence()
        evidence.outlines = selection.outlines.isEmpty ? nil : selection.outlines
        var shared = selection.permitted
        if !ledger.isOwn(entry.insurer) {
            var covered = Set<Identifier>()
            for (subject, some) in Dictionary(grouping: shared, by: \.data.subject) {
                let ids = try await insurance.disclosures.open(
                    try disclosure(some.map(\.row.record), entry, on: selection.ground),
                    reusing: isOfStandingClaim)
                evidence.shares += ids.map { "\($0)" }
                guard let subject else { continue }
                for known in try insurance.disclosures.all(about: subject)
                where ids.contains(known.id) {
                    covered.formUnion(known.disclosure.records)
                }
            }
            shared.removeAll { !covered.contains($0.row.record) }
        }
        for row in shared.map(\.row) {
            if row.record == Identifier(entry.record) {
                evidence.claim = Citation(row, version: entry.version)
            } else {
                evidence.cited.append(Citation(row, version: row.version))
            }
        }
        return evidence
    }

    private func isOfStandingClaim(_ disclosure: Disclosure) throws -> Bool {
        guard let row = try records.index.current(record: disclosure.topic),
            let entry = try Identifier(hex: row.fhirID).flatMap(state.overlay.insurance)
        else { return false }
        return entry.status != .cancelled
    }

    /// Answers the insurer whose officer looks at a claim: the patient may have consented since it
    /// was sent.
    func evidence(_ text: String, for asker: Identifier) async throws -> Evidence {
        let (id, entry) = try ledger.claim(text, sentTo: asker)
        guard try !ledger.isErased(entry) else { throw InsuranceLedger.missing(isPolicy: false) }
        guard ![.submitted, .cancelled].contains(entry.status) else { return Evidence() }
        let stored = try await insurance.submitter.submitted(entry)
        let reader = try parties.reader(for: entry)
        let report: ClaimReport? = try await store.read(id.fileName(isInsurers: false))
        let selection = try await select(stored, for: entry, reader, questions: report?.questions) {
            if let known = try await hasPolicy(stored, entry, report) { return known }
            return try await askPolicy(
                stored, entry, try await insurance.sender.billing(stored, entry, reader).0)
        }
        return try await disclose(selection, for: entry)
    }

    /// What a claim's insurer does not get, as far as the reader may know of it.
    func withheld(
        _ stored: StoredVersion, _ entry: WireInsuranceEntry, _ report: ClaimReport?,
        _ reader: RecordReader
    ) async throws -> [WithheldRecord] {
        guard entry.status != .cancelled else { return [] }
        let isSubmitter = Identifier(entry.person) == reader.request.caller.person
        let selection = try await select(stored, for: entry, reader, questions: report?.questions) {
            try await hasPolicy(stored, entry, report) ?? true
        }
        if selection.isHeld, entry.status != .submitted {
            return [WithheldRecord(stored.row.reference, .billWithdrawn)]
        }
        // Another reader may lack a record that the submitter could send.
        return selection.withheld.filter { $0.reason != .unavailable || isSubmitter }
    }

    // MARK: The basis

    /// Whether the patient has signed a policy with the insurer for the day of service; `nil` if
    /// only the insurer knows.
    func hasPolicy(_ stored: StoredVersion, _ entry: WireInsuranceEntry, _ report: ClaimReport?)
        async throws -> Bool?
    {
        let outcome: ClaimOutcome? = try report?.outcome?.decoded()
        if let outcome, try isSigned(outcome.policy, with: entry.insurer),
            !outcome.adjudication.reasons.contains(.outsideCoverage)
        {
            return true
        }
        let subjects = [stored.sidecar.patient].compactMap { $0 }
        for (id, signed) in try insurance.viewer.entries(about: subjects, isPolicy: true)
        where signed.isSigned && signed.insurer == entry.insurer {
            if try await insurance.policyRegister.policy(id, signed, isInsurers: false)?.covers(
                day(of: stored)) == true
            {
                return true
            }
        }
        return outcome == nil ? nil : false
    }

    /// Asks the insurer about a policy that the patient signed at another member.
    func askPolicy(_ stored: StoredVersion, _ entry: WireInsuranceEntry, _ insured: Insured)
        async throws -> Bool
    {
        let question = InsuranceCall.Cover(insured: insured, day: try day(of: stored))
        do {
            let found: [String] = try await insurance.calls.ask(entry.insurer, .cover, question)
            return try isSigned(found.first, with: entry.insurer)
        } catch let error as NodeError where error.code == .notFound {
            // The insurer's node runs a release that does not implement this call.
            return false
        }
    }

    private func isSigned(_ policy: String?, with insurer: Data) throws -> Bool {
        let entry = try policy.flatMap { Identifier(hex: $0) }.flatMap(state.overlay.insurance)
        return entry.map { $0.isPolicy && $0.isSigned && $0.insurer == insurer } ?? false
    }

    private func day(of stored: StoredVersion) throws -> String {
        try ClaimContent(try JSONDocument(parsing: stored.content).root).lines[0].day
    }

    /// Enters a Claim's or Coverage's hand-over in the access log, once while it is unanswered.
    func noteHandOver(_ id: Identifier, of stored: StoredVersion, to insurer: Data) async throws {
        guard !insurance.outbox.withLock({ $0.audited.contains(id) }) else { return }
        try await noteHandOver(of: stored.row.record, about: stored.sidecar.patient, to: insurer)
        insurance.outbox.withLock { _ = $0.audited.insert(id) }
    }

    /// Enters in the patient's access log that a call tells an insurer of one of her records.
    func noteHandOver(of record: Identifier, about subject: Identifier?, to insurer: Data)
        async throws
    {
        guard !ledger.isOwn(insurer) else { return }
        try insurance.disclosures.requireAllObjections()
        var receipt = WireAccessReceipt()
        receipt.atMs = clock()
        receipt.member = insurer
        receipt.purpose = PurposeOfUse.hpaymt.rawValue
        receipt.rule = AccessStep.order.rawValue
        receipt.kind = AccessNote.Kind.export.rawValue
        receipt.records = [record.bytes.field]
        receipt.subject = subject?.bytes.field ?? Data()
        receipt.salt = WireAccessReceipt.freshSalt()
        try await access.log.keep([receipt])
    }
}

import CairnKit
import ClaimRules
import FoundationEssentials
import InsuranceContract
import Sharing

/// Submits a provider's claims, and records the insurer's answers.
struct ClaimSubmitter: InsurancePart {
    let insurance: InsuranceService

    static let insurerHint =
        #"set "insurer": {"display": NAME} or {"identifier": {"system": "urn:cairn:member", "#
        + #""value": ID}}, or add ?insurer=NAME (`cairn claim submit --insurer NAME`)"#

    /// Stores each Claim of a body, sends it to its insurer, and waits for the answer. If the
    /// insurer cannot be reached, the claim is `submitted` and is sent later.
    ///
    /// - Parameter insurer: for claims that name no member.
    func submit(
        _ reader: RecordReader, body: [UInt8], insurer: String? = nil,
        idempotencyKey: String? = nil, base: ServerBase? = nil
    ) async throws -> [ClaimView] {
        try parties.requireStaff(reader)
        try ledger.requireActive()
        var intake = ClaimIntake(reader, base: base)
        try intake.read(body, type: "Claim")
        var checked: [(claim: JSONView, insurer: InsurerView)] = []
        for claim in intake.wanted {
            _ = try readable { try ClaimContent(claim) }
            guard claim["status"]?.string == "active" else {
                throw NodeError(
                    .unprocessable, "Claim.status must be active",
                    hint: "withdraw a submitted claim with `cairn claim cancel ID`")
            }
            guard
                ["reference", "identifier", "display"].contains(where: {
                    claim["patient"]?[$0] != nil
                })
            else {
                throw NodeError(
                    .unprocessable, "Claim.patient needs a reference, an identifier or a display")
            }
            let names = try await intake.insurerNames(of: claim)
            let given = [insurer, intake.insurer].compactMap { $0 }
            checked.append(
                (claim, try self.parties.insurer(named: names + given, hint: Self.insurerHint)))
        }
        let request = WriteRequest(caller: reader.request.caller, base: base, reader: reader)
        var prepared: [(resource: JSONObject, insurer: Identifier)] = []
        for (claim, insurer) in checked {
            let patient = try await intake.patient(of: claim, creating: request)
            let resource = try await intake.prepared(claim, patient: patient, insurer: insurer)
            // So that an invalid claim stops the others before any is sent.
            if checked.count > 1 { try Self.validate(resource, number: prepared.count + 1) }
            prepared.append((resource, insurer.id))
        }
        var views = [ClaimView]()
        var unreachable = Set<Identifier>()
        for (position, (resource, insurer)) in prepared.enumerated() {
            let key = idempotencyKey.map { "\(request.caller.person) \($0) \(position)" }
            let id = try reserve(resource, key: key)
            var named = resource
            named.add("id", "\(id)")
            let view = try await submit(
                id, named.bytes, to: insurer, waits: !unreachable.contains(insurer), request, reader
            )
            if view.status == .submitted, !view.isHeld { unreachable.insert(insurer) }
            views.append(view)
        }
        return views
    }

    private static func validate(_ claim: JSONObject, number: Int) throws {
        let issues = ResourceValidator().validate(try claim.parsed(), expectedType: "Claim")
        guard issues.contains(where: \.isError) else { return }
        throw NodeError(
            .unprocessable, "claim \(number) is not valid FHIR R4; none was submitted",
            hint: "correct the listed elements, then send it again", issues: issues)
    }

    /// The id for a claim. The same content is the same claim if it has the same idempotency key.
    /// Without one it is the same only while it is left unanswered, as after a crash.
    private func reserve(_ claim: JSONObject, key: String?) throws -> Identifier {
        let secret = try store.key
        var id = try secret.token("claim", key ?? "", String(decoding: claim.bytes, as: UTF8.self))
            .identifier()
        guard key == nil else { return id }
        while true {
            let isTaken = try insurance.submitting.withLock { [id] busy in
                let entry = try state.overlay.insurance(id)
                return try entry.map { try $0.status != .submitted || ledger.isErased($0) } == true
                    || !busy.insert(id).inserted
            }
            guard isTaken else { return id }
            id = try secret.token("claim", "\(id)").identifier()
        }
    }

    private func submit(
        _ id: Identifier, _ json: [UInt8], to insurer: Identifier, waits: Bool,
        _ request: WriteRequest, _ reader: RecordReader
    ) async throws -> ClaimView {
        let turn = await insurance.turns.take([id.fileName(isInsurers: false)])
        defer { turn.end() }
        var isDone = false
        insurance.submitting.withLock { _ = $0.insert(id) }
        defer {
            insurance.submitting.withLock { _ = $0.remove(id) }
            if !isDone { insurance.worker.putOff(id) }
        }
        var stored: StoredVersion?
        if try state.overlay.insurance(id) == nil {
            let claim = try JSONDocument(parsing: json).root
            var command = WireInsuranceSubmission()
            command.replaces =
                try await corrected(by: claim, at: insurer, reader)?.bytes.field ?? Data()
            // These two calls throw if the claim could not be sent later.
            _ = try insurance.discloser.cited(by: claim, reader, isNew: true)
            _ = try await insurance.sender.directory(citedBy: claim, reader)
            let write = try await records.planUpdate(
                type: "Claim", id: "\(id)", body: json, request)
            command.insurer = insurer.bytes.field
            command.record = write.record.bytes.field
            command.version = write.sidecar.version
            stored = write.stored
            if let refusal = try await ledger.attempt(
                .submit(command), on: id, for: request.caller.person,
                writing: ([write], request.caller))
            {
                // This names a correction that another desk has submitted meanwhile.
                _ = try await corrected(by: claim, at: insurer, reader)
                throw InsuranceLedger.error(refusal)
            }
        }
        let claim = if let stored { stored } else { try await submitted(ledger.entry(id)) }
        guard try stored != nil || reader.cited(claim.row.reference) != nil else {
            throw InsuranceLedger.missing(isPolicy: false)
        }
        var report: ClaimReport?
        var isWhole = false
        var recorded: ClaimView?
        if waits {
            // After a failure the worker tries again.
            report = await logged("sending a claim", expecting: .unavailable, .conflict) {
                try await update(
                    id, claim, reader, selected: { isWhole = $0.withheld.isEmpty },
                    recorded: { recorded = $0 })
            }
        }
        if report == nil { report = try await store.read(id.fileName(isInsurers: false)) }
        let newest = try await self.ledger.entry(id)
        isDone = report?.revision == newest.revision
        var view =
            if isDone, let recorded, recorded.status == ClaimStatus(newest) { recorded } else {
                try insurance.viewer.view(id, newest, claim: claim, report: report)
            }
        view.actions = try insurance.viewer.staffActions(newest)
        view.withheld =
            isWhole ? [] : try await insurance.discloser.withheld(claim, newest, report, reader)
        return view
    }

    /// The Claim in the version that the ledger's entry names.
    func submitted(_ entry: WireInsuranceEntry) async throws -> StoredVersion {
        guard let record = Identifier(entry.record),
            let row = try records.index.version(record: record, entry.version)
        else { throw InsuranceLedger.missing(isPolicy: false) }
        return try await records.open(row, for: .delivery)
    }

    /// The earlier claim that `Claim.related` names, if this one replaces it: it is for the same
    /// patient, insurer and use.
    private func corrected(by claim: JSONView, at insurer: Identifier, _ reader: RecordReader)
        async throws -> Identifier?
    {
        var cancelled = [Identifier]()
        for related in claim.items("related") {
            guard !related.codes("relationship").contains("associated") else { continue }
            let named = try await claims(named: related, reader)
            guard !named.isEmpty || related.reference("claim")?.literal == nil else {
                throw NodeError(
                    .unprocessable, "Claim.related.claim names no claim that you can read",
                    hint: "check its id; if nothing is to be replaced, leave it out or set the "
                        + "relationship to associated")
            }
            for row in named {
                guard let (id, entry) = try ledger.find(row.fhirID, isPolicy: false),
                    Identifier(entry.record) == row.record, Identifier(entry.insurer) == insurer
                else { continue }
                let earlier = try JSONDocument(parsing: try await submitted(entry).content).root
                guard earlier["use"]?.string == claim["use"]?.string,
                    try readable({
                        try ClaimContent(earlier).isSecondary == ClaimContent(claim).isSecondary
                    })
                else { continue }
                guard try isSamePatient(earlier, claim) else {
                    guard entry.status != .cancelled,
                        related.reference("claim")?.literal != nil
                            || related.codes("relationship").contains("prior")
                    else { continue }
                    throw NodeError(
                        .unprocessable, "the claim to be corrected is for another patient",
                        hint: "cancel that claim, and submit this one as a new claim")
                }
                if entry.status != .cancelled {
                    try ledger.requireCancellable(entry)
                    return id
                }
                cancelled.append(id)
            }
        }
        return try unreplaced(among: cancelled)
    }

    /// A claim is replaced once, also if it was withdrawn first.
    private func unreplaced(among cancelled: [Identifier]) throws -> Identifier? {
        let overlay = state.overlay
        guard var newest = cancelled.first, try ClaimsContract.reverses(overlay) else { return nil }
        for id in cancelled where try overlay.claim(correcting: id) == nil { return id }
        while let next = try overlay.claim(correcting: newest) { newest = next }
        throw NodeError(
            .conflict, "the claim to be corrected was already replaced by Claim/\(newest)",
            hint: "correct that claim instead")
    }

    /// Whether two Claims name the same Patient, or two that were merged.
    private func isSamePatient(_ earlier: JSONView, _ claim: JSONView) throws -> Bool {
        let old = earlier.reference("patient")
        let new = claim.reference("patient")
        guard old?.literal != new?.literal else { return true }
        guard let id = new?.id(ofType: "Patient"),
            let patient = try records.index.found(type: "Patient", fhirID: id)
        else { return false }
        let ids = [id] + (try records.index.merged(with: patient.row).map(\.row.fhirID))
        return ids.contains { $0 == old?.id(ofType: "Patient") }
    }

    private func claims(named related: JSONView, _ reader: RecordReader) async throws
        -> [VersionRow]
    {
        if let found = try reader.cited(related.reference("claim")?.literal) {
            return [found.row]
        }
        let named = related["claim"]?["identifier"] ?? related["reference"]
        guard let identifier = IdentifierView(named), let value = identifier.value else {
            return []
        }
        let text = (identifier.system.map { $0 + "|" } ?? "") + value
        let search = try records.index.condition(type: "Claim", [("identifier", text)], base: nil)
        return try await reader.list(matching: search).map(\.row)
    }

    // MARK: Following the ledger

    /// Brings the provider's records of a claim up to the ledger: sends it if the insurer has not
    /// answered, fetches the newest outcome, and writes ClaimResponse and ExplanationOfBenefit.
    ///
    /// The caller must hold the claim's lock. A claim that is held back keeps the revision 0.
    ///
    /// - Parameter selected: receives the disclosable parts of the claim, each time it is sent.
    /// - Parameter recorded: receives the view of the returned report, if this call stored it.
    func update(
        _ id: Identifier, _ claim: StoredVersion, _ reader: RecordReader,
        selected: (Selection) -> Void = { _ in }, recorded: (ClaimView) -> Void = { _ in }
    ) async throws
        -> ClaimReport
    {
        let name = id.fileName(isInsurers: false)
        try await insurance.follower.follow(id)
        var entry = try await ledger.entry(id)
        var report: ClaimReport = try await store.read(name) ?? ClaimReport(revision: 0)
        guard report.revision < entry.revision else { return report }
        let questions = report.questions
        let sources =
            if let known = report.sources { known } else {
                try await self.insurance.eraser.sources(of: claim, reader)
            }
        if entry.status == .submitted {
            guard
                let answer = try await insurance.sender.deliver(
                    id, entry, claim, reader, selected: selected)
            else {
                // Record the sources, so that even a held claim is erased with its patient.
                if report.sources == nil, !sources.isEmpty {
                    report.sources = sources
                    try await store.write(
                        [try store.file(name, report, keys: report.searchKeys)],
                        by: reader.request.caller)
                    insurance.jobs.add(.erase)
                }
                return report
            }
            report = answer
            entry = try await self.ledger.entry(id, revision: report.revision)
        }
        if report.outcome?.commitment ?? Data() != entry.commitment {
            report = try await insurance.calls.ask(entry.insurer, .report, "\(id)")
            entry = try await self.ledger.entry(id, revision: report.revision)
        }
        guard report.outcome?.commitment ?? Data() == entry.commitment, entry.status != .submitted
        else {
            throw NodeError(.unavailable, "the insurer's answer is not the one on the ledger")
        }
        report.revision = entry.revision
        report.sources = sources
        report.questions = questions
        let view = try insurance.viewer.view(id, entry, claim: claim, report: report)
        // A payment that came meanwhile. These records are not written again for this revision.
        if view.isUnconfirmed == true {
            throw NodeError(.unavailable, "a payment on this claim is not final yet")
        }
        var writes = [try store.file(name, report, keys: report.searchKeys)]
        writes += try answers(to: claim, view)
        if entry.status == .cancelled {
            try await insurance.disclosures.end(topic: claim.row.record, because: "claim-cancelled")
            if let write = try await insurance.follower.cancellation(of: claim.row.record) {
                writes.append(write)
            }
        }
        try await store.write(writes, by: reader.request.caller)
        if try ledger.isErased(entry) || insurance.eraser.erased(among: sources) != nil {
            insurance.jobs.add(.erase)
        }
        recorded(view)
        return report
    }

    /// The ClaimResponse and the ExplanationOfBenefit of a claim that is decided.
    private func answers(to claim: StoredVersion, _ view: ClaimView) throws -> [CaseStore.Write] {
        guard let adjudication = view.adjudication else { return [] }
        let resources = try view.resources()
        let response = resources.claimResponse(adjudication).bytes
        let explanation = resources.explanationOfBenefit(adjudication).bytes
        return [
            .init(type: "ClaimResponse", id: view.id, json: response, like: claim.sidecar),
            .init(
                type: "ExplanationOfBenefit", id: view.id, json: explanation, like: claim.sidecar),
        ]
    }
}

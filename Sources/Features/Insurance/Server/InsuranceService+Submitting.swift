import AccessAudit
import AccessPolicy
import InsuranceContract
import Contracts
import FHIR
import FHIRAPI
import FoundationEssentials
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
import RecordStore
import Synchronization
import Vault

/// The provider's side of a claim.
extension InsuranceService {
    /// A claim with all that it cites must fit a call between members, in base64.
    private static let submissionBytesMax = 2 << 20
    /// As many as an order may attach.
    private static let citedMax = 256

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
        try requireStaff(reader)
        try requireActive()
        var intake = ClaimIntake(reader, base: base)
        try intake.read(body, type: "Claim")
        var checked: [(claim: JSONView, insurer: InsurerView)] = []
        for claim in intake.wanted {
            _ = try readable { try ClaimContent(claim) }
            guard !["cancelled", "entered-in-error"].contains(claim["status"]?.string) else {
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
            checked.append((claim, try self.insurer(named: names + given, hint: Self.insurerHint)))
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
            if view.status == .submitted { unreachable.insert(insurer) }
            views.append(view)
        }
        return views
    }

    private static func validate(_ claim: JSONObject, number: Int) throws {
        let issues = ResourceValidator().validate(
            try JSONDocument(parsing: claim.bytes).root, expectedType: "Claim")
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
            let isTaken = try submitting.withLock { [id] busy in
                let entry = try state.overlay.insurance(id)
                return try entry.map { try $0.status != .submitted || isErased($0) } == true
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
        let turn = await turns.take([id.fileName(isInsurers: false)])
        defer { turn.end() }
        var isDone = false
        submitting.withLock { _ = $0.insert(id) }
        defer {
            submitting.withLock { _ = $0.remove(id) }
            if !isDone { putOff(id) }
        }
        var stored: StoredVersion?
        var cited: [Opening]?
        if try state.overlay.insurance(id) == nil {
            let claim = try JSONDocument(parsing: json).root
            var command = WireInsuranceSubmission()
            command.replaces =
                try await corrected(by: claim, at: insurer, reader)?.bytes.field ?? Data()
            cited = try await openings(citedBy: claim, reader)
            let written = try await records.update(type: "Claim", id: "\(id)", body: json, request)
            guard let row = written.row else { throw Self.missing(isPolicy: false) }
            (command.insurer, command.record) = (insurer.bytes.field, row.record.bytes.field)
            (command.version, stored) = (row.version, written.written)
            try await act(.submit(command), on: id, for: request.caller.person)
        }
        let claim = if let stored { stored } else { try await submitted(entry(id)) }
        guard try stored != nil || reader.cited(claim.row.reference) != nil else {
            throw Self.missing(isPolicy: false)
        }
        var report: ClaimReport?
        if waits { report = try? await update(id, claim, reader, cited: cited) }
        if report == nil { report = try await store.read(id.fileName(isInsurers: false)) }
        let newest = try await self.entry(id)
        isDone = report?.revision == newest.revision
        var view = try view(id, newest, claim: Data(claim.content), outcome: report?.outcome)
        view.actions = staffActions(newest)
        return view
    }

    /// The Claim in the version that the ledger's entry names.
    func submitted(_ entry: WireInsuranceEntry) async throws -> StoredVersion {
        guard let record = Identifier(entry.record),
            let row = try records.index.version(record: record, entry.version)
        else { throw Self.missing(isPolicy: false) }
        return try await records.open(row)
    }

    /// The earlier claim that `Claim.related` names, if this one replaces it: it is for the same
    /// patient, insurer and use.
    private func corrected(by claim: JSONView, at insurer: Identifier, _ reader: RecordReader)
        async throws -> Identifier?
    {
        for related in claim.items("related") {
            let codes = related["relationship"]?.items("coding").map { $0["code"]?.string }
            guard codes?.contains("associated") != true else { continue }
            for row in try await claims(named: related, reader) {
                guard let (id, entry) = try? entry(row.fhirID, isPolicy: false),
                    Identifier(entry.record) == row.record, Identifier(entry.insurer) == insurer,
                    entry.status != .cancelled
                else { continue }
                let earlier = try JSONDocument(parsing: try await submitted(entry).content).root
                guard earlier["use"]?.string == claim["use"]?.string,
                    earlier["patient"]?["reference"]?.string
                        == claim["patient"]?["reference"]?.string,
                    try readable({
                        try ClaimContent(earlier).isSecondary == ClaimContent(claim).isSecondary
                    })
                else { continue }
                guard entry.isCancellable else {
                    throw NodeError(
                        .conflict, "Claim/\(id) was paid or disputed, so it cannot be corrected",
                        hint: "bill further services in a new claim")
                }
                return id
            }
        }
        return nil
    }

    private func claims(named related: JSONView, _ reader: RecordReader) async throws
        -> [VersionRow]
    {
        if let found = try reader.cited(related["claim"]?["reference"]?.string) {
            return [found.row]
        }
        guard let identifier = related["claim"]?["identifier"] ?? related["reference"],
            let value = identifier["value"]?.string
        else { return [] }
        let text = (identifier["system"]?.string.map { $0 + "|" } ?? "") + value
        let search = try records.index.condition(type: "Claim", [("identifier", text)], base: nil)
        return try await reader.list(matching: search).map(\.row)
    }

    // MARK: What the insurer gets

    /// The records that a claim cites itself, if they are this member's and its submitter may read
    /// them. What these refer to in turn stays here, as do the Patient and other claims.
    func openings(citedBy claim: JSONView, _ reader: RecordReader) async throws -> [Opening] {
        let patient = claim["patient"]?["reference"]?.string
        let subject = try reader.cited(patient)?.data.subject
        let texts = claim.members.filter { !$0.key.isString("contained") }
            .flatMap(\.value.references)
        var (all, bytes) = ([Opening](), claim.rawBytes.count)
        for text in texts where !all.contains(where: { $0.reference == text }) {
            guard !["Patient", "Claim", "Binary"].contains(ReferenceTarget(text).typeName),
                let found = try reader.cited(text), found.data.share == nil,
                try reader.note(.export, found, .export)
            else { continue }
            // A pharmacy files a dispense under a name that is no Patient of its own.
            if let other = found.data.subject, other != subject,
                try !records.index.records(ofSubject: other, type: "Patient").isEmpty
            {
                throw ClaimIntake.misfiled(text)
            }
            all.append(try await opening(found.row))
            bytes += all.last?.content.count ?? 0
            guard all.count <= Self.citedMax, bytes <= Self.submissionBytesMax else { break }
        }
        guard all.count <= Self.citedMax, bytes <= Self.submissionBytesMax else {
            throw NodeError(
                .tooLarge,
                "a claim may cite \(Self.citedMax) records, with \(Self.submissionBytesMax) bytes "
                    + "in all", hint: "split the claim")
        }
        return all
    }

    private func opening(_ row: VersionRow) async throws -> Opening {
        let opened: OpenedVersion
        do { opened = try await records.vault.open(row.locator) } catch {
            throw VaultProblem.error(error)
        }
        return Opening(
            reference: row.reference, record: "\(row.record)",
            transaction: "\(try records.index.transaction(of: row) ?? .zero)",
            secret: "\(opened.secret)", version: row.version, content: Data(opened.content))
    }

    /// - Parameter name: what this member calls the patient.
    func pseudonym(_ name: String, at insurer: Data) throws -> String {
        "\(try store.key.token("pseudonym", name, Hex.encode(insurer)))"
    }

    /// The policy that a Claim or a request names, or its Coverage.
    func policyNumber(in resource: JSONView, coverage: JSONView?) -> String? {
        let named = [
            ClaimContent.focalInsurance(of: resource)?["coverage"], coverage, resource["patient"],
        ]
        let values = named.flatMap { $0?.items("identifier") ?? [] }.map { $0["value"] }
        return ([coverage?["subscriberId"]] + values).compactMap { $0?.string }
            .first { (try? entry($0, isPolicy: true)) != nil }
    }

    func submission(
        _ id: Identifier, _ entry: WireInsuranceEntry, _ stored: StoredVersion,
        _ reader: RecordReader, cited: [Opening]?
    ) async throws -> ClaimSubmission {
        let claim = try JSONDocument(parsing: stored.content).root
        var intake = ClaimIntake(reader)
        let patient = try await intake.follow(claim["patient"], in: claim)
        let openings = if let cited { cited } else { try await openings(citedBy: claim, reader) }
        var insured = Insured(patient, reference: claim["patient"])
        insured.policy = policyNumber(in: claim, coverage: try await intake.coverage(of: claim))
        // A pharmacy may know its patient by the dispense alone.
        let subject =
            try stored.sidecar.patient
            ?? openings.compactMap {
                try Identifier(hex: $0.record).flatMap(records.index.subject(of:))
            }.first
        let name =
            subject.map { "\($0)" } ?? insured.identifiers.min() ?? insured.policy
            ?? claim["patient"]?["identifier"]?["value"]?.string
            ?? "\(insured.name) \(insured.birthDate ?? "") \(claim["patient"]?.references ?? [])"
        insured.pseudonym = try pseudonym(name, at: entry.insurer)
        let (key, content) = (try store.key, try ClaimContent(claim))
        var tokens: [Int: ClaimSubmission.Tokens] = [:]
        for line in content.lines where content.use == .claim {
            guard let identity = line.identity else { continue }
            tokens[line.sequence] = .init(
                primary: "\(key.token("service", name, identity))",
                secondary: "\(key.token("secondary", name, identity))")
        }
        return ClaimSubmission(
            id: "\(id)", claim: try await opening(stored.row), cited: openings, insured: insured,
            tokens: tokens, paidByOthers: try await grants(beside: id, content, tokens))
    }

    // MARK: Following the ledger

    /// Brings the provider's records of a claim up to the ledger: sends it if the insurer has not
    /// answered, fetches the newest outcome, and writes ClaimResponse and ExplanationOfBenefit.
    ///
    /// The caller has the claim's turn.
    func update(
        _ id: Identifier, _ claim: StoredVersion, _ reader: RecordReader, cited: [Opening]? = nil
    ) async throws -> ClaimReport {
        let name = id.fileName(isInsurers: false)
        var entry = try await entry(id)
        var report: ClaimReport = try await store.read(name) ?? ClaimReport(revision: 0)
        guard report.revision < entry.revision else { return report }
        let sources =
            if let known = report.sources { known } else {
                try await self.sources(of: claim, reader, cited: cited)
            }
        if entry.status == .submitted {
            let submission = try await submission(id, entry, claim, reader, cited: cited)
            try await reader.trail.settle(reader.request)
            report = try await ask(entry.insurer, .submit, submission)
            entry = try await self.entry(id, revision: report.revision)
        }
        if report.outcome?.commitment ?? Data() != entry.commitment {
            report = try await ask(entry.insurer, .report, "\(id)")
            entry = try await self.entry(id, revision: report.revision)
        }
        guard report.outcome?.commitment ?? Data() == entry.commitment, entry.status != .submitted
        else {
            throw NodeError(.unavailable, "the insurer's answer is not the one on the ledger")
        }
        (report.revision, report.sources) = (entry.revision, sources)
        let view = try view(id, entry, claim: Data(claim.content), outcome: report.outcome)
        var writes = [try store.file(name, report, keys: Self.searchKeys(sources))]
        func add(_ type: String, _ json: [UInt8]) {
            writes.append(.init(type: type, id: view.id, json: json, like: claim.sidecar))
        }
        if let adjudication = view.adjudication {
            let resources = try view.resources()
            add("ClaimResponse", resources.claimResponse(adjudication).bytes)
            add("ExplanationOfBenefit", resources.explanationOfBenefit(adjudication).bytes)
        }
        if entry.status == .cancelled {
            add("Claim", try view.resource.replacing(["status": "cancelled"]))
        }
        try await store.write(writes, by: reader.request.caller)
        if try isErased(entry) || erased(among: sources) != nil {
            backlog.change { $0.hasErasure = true }
        }
        return report
    }
}

import CairnKit
import FoundationEssentials
import PrescriptionsContract
import Sharing

/// What a pharmacy's node asks the prescriber's.
struct PrescriptionQuestion: Codable, Sendable {
    static let name = "prescription"

    let token: String
    let pharmacist: String
    /// The version that was dispensed; `nil` for the newest.
    var version: UInt32?
    /// The dispense that it asks about, if that was made.
    var fill: String?
}

/// The answer. The issuer vouches for the names; the prescriber signed what is disclosed.
struct PrescriptionAnswer: Codable, Sendable {
    /// A block that has the current terms.
    var height: UInt64 = 0
    var version: UInt32 = 0
    var transaction = ""
    var disclosure = Data()
    /// Of a Medication that the prescription refers to, the CodeableConcept.
    var medicine: Data?
    var sensitivity: [String] = []
    var prescriber = ""
    var prescriberName: String?
    /// The id of the Patient's record.
    var patient = ""
    var patientName, birthDate, phone: String?
    /// `Issuer.Source.ending`.
    var ending: String?
    /// The records of the overrides that are shared with the pharmacy, and the number of all.
    var overrides: [String]?
    var overrideCount: Int?
    /// See `Issuer.unreviewedAllergy`.
    var hasUnreviewedAllergy: Bool?
    /// Whether the issuer has a `StopReport` about it.
    var isReportedStopped: Bool?
}

/// The prescriber's side: keeps the ledger in step with this member's MedicationRequests, and
/// shows them to whoever has a token.
final class Issuer: Sendable {
    /// A MedicationRequest of this member, in one version.
    struct Source: Sendable {
        let found: FoundRecord
        let stored: StoredVersion
        let secret: Digest
        let order: MedicationOrder
        let token: PrescriptionToken
        let id: Digest
        /// Its entries for the patients under whom it was filed before.
        let formerIDs: [Digest]
        let firstAuthor: Identifier
        /// `nil` if its subject is not registered here.
        let patient: VersionRow?
        /// Whether any Patient of that person records a death, which holds it.
        let isDeceased: Bool
        /// Whether its own Patient does, which ends it. A link may be undone.
        let hasOwnDeath: Bool

        var isEnded: Bool { order.isEnded || hasOwnDeath }
        var isActive: Bool {
            MedicationOrder.activeStatuses.contains(order.status) && !isDeceased && patient != nil
        }
    }

    let ledger: PrescriptionLedger
    let disclosures: Disclosures

    let turns = KeyedMutex()

    init(_ ledger: PrescriptionLedger, _ services: FeatureServices) {
        self.ledger = ledger
        disclosures = services[ShareExchange.self].disclosures
    }

    var access: AccessControl { ledger.access }
    var records: Records { access.records }

    /// `nil` for other records, for copies, and for a MedicationRequest about nobody.
    ///
    /// - Parameter version: by default the newest that has content.
    func source(_ record: Identifier, version: UInt32? = nil) async throws -> Source? {
        guard let found = try records.index.found(record: record), found.data.share == nil,
            found.row.type == "MedicationRequest", let subject = found.data.subject
        else { return nil }
        func find(_ version: UInt32) throws -> VersionRow? {
            version == found.row.version
                ? found.row : try records.index.version(record: record, version)
        }
        guard let firstRow = try find(1),
            let row = try find(version ?? found.row.version - (found.row.deleted ? 1 : 0)),
            !row.deleted
        else { return nil }
        let (stored, secret) = try await open(row)
        let first = row.version == 1 ? (stored, secret) : try await open(firstRow)
        func token(_ subject: Identifier) -> PrescriptionToken {
            PrescriptionToken(record: record, commitmentSecret: first.1, subject: subject)
        }
        var former = Set([first.0.sidecar.patient].compactMap { $0 })
        for version in stride(from: 2, to: found.row.version, by: 1) {
            guard let between = try find(version), !between.deleted,
                let patient = try await open(between).0.sidecar.patient
            else { continue }
            former.insert(patient)
        }
        former.remove(subject)
        let query = IndexQuery(type: "Patient", clauses: [.subject(anyOf: [subject])], limit: 1)
        let patient = try records.index.rows(query, in: .whole).first?.row
        let current = token(subject)
        return Source(
            found: found, stored: stored, secret: secret,
            order: try MedicationOrder(try stored.served()), token: current,
            id: try current.id(issuer: access.member),
            formerIDs: try former.sorted().map { try token($0).id(issuer: access.member) },
            firstAuthor: first.0.sidecar.author, patient: patient,
            isDeceased: try patient.map { try access.isDeceased($0.record) } ?? false,
            hasOwnDeath: try patient.map { try access.recordsDeath($0.record) } ?? false)
    }

    private func open(_ row: VersionRow) async throws -> (StoredVersion, Digest) {
        do {
            let opened = try await records.vault.open(row.locator)
            let sidecar = try Sidecar(bytes: opened.sidecar)
            return (
                StoredVersion(row: row, sidecar: sidecar, content: opened.content), opened.secret
            )
        } catch {
            throw VaultProblem.error(error)
        }
    }

    /// What the ledger should enforce. Any staff can write a MedicationRequest, but only a
    /// practitioner's signature makes it a prescription.
    func terms(of source: Source) throws -> WirePrescriptionTerms {
        var terms = try source.order.terms()
        if source.isDeceased { terms.held = true }
        guard try isPractitioner(source.stored.sidecar.author) else {
            throw MedicationOrder.unfit(
                "was last written by somebody who is not a practitioner",
                "have a practitioner countersign it, or review and save it")
        }
        return terms
    }

    /// Like `terms(of:)`, but `nil` if the record is not a valid prescription. With `isSigned`,
    /// the caller MUST check its author.
    func dispensableTerms(of source: Source, isSigned: Bool = false) throws
        -> WirePrescriptionTerms?
    {
        do {
            return try isSigned ? source.order.terms() : terms(of: source)
        } catch let error as NodeError where [.conflict, .unprocessable].contains(error.code) {
            return nil
        }
    }

    static let notSent = NodeError(
        .unavailable,
        "this needs the network: the prescription is saved at its site, but not on the ledger yet",
        hint: "try again once that site is online and has sent its writes")

    /// Whether the ledger cannot follow a record now, because the site is or was offline.
    func mustWait(_ record: Identifier) -> Bool {
        records.outbox?.status.offlineSinceMs != nil
            || ledger.state.pending.contains(record: record)
    }

    /// Brings the ledger up to a record's newest version, unless that `mustWait`.
    ///
    /// - Parameter issuing: whether to register a prescription that is not on the ledger yet.
    @discardableResult
    func synchronize(_ record: Identifier, issuing: Bool = false) async throws -> Source? {
        guard let source = try await source(record) else { return nil }
        guard try await command(for: source, issuing: issuing) != nil, !mustWait(record) else {
            return source
        }
        let turn = await turns.take(["\(record)"])
        defer { turn.end() }
        // Retry, since a concurrent fill can change the command that is needed, for example from an
        // amendment to a cancellation.
        for _ in 0..<4 {
            guard let source = try await self.source(record) else { return nil }
            guard let command = try await command(for: source, issuing: issuing) else {
                return source
            }
            if let refusal = try await ledger.submit(command),
                ![.quantityExceeded, .notDispensable].contains(refusal)
            {
                throw LedgerProblem.error(refusal.rawValue)
            }
        }
        throw NodeError(.busy, "the prescription is being changed", hint: "try again in a second")
    }

    private func command(for source: Source, issuing: Bool) async throws
        -> WirePrescriptionCommand.OneOf_Command?
    {
        for former in source.formerIDs where try ledger.entry(former)?.cancelledMs == 0 {
            return Self.cancellation(former)
        }
        var wanted: WirePrescriptionState
        if let entry = try ledger.entry(source.id) {
            guard entry.cancelledMs == 0 else { return nil }
            if source.found.row.deleted || source.isEnded {
                return Self.cancellation(source.id)
            }
            wanted = entry
            wanted.terms.held = true
            if let terms = try dispensableTerms(of: source) { wanted.terms = terms }
            if try await awaitsOverride(source) { wanted.terms.held = true }
            if wanted.total < entry.dispensed { return Self.cancellation(source.id) }
            guard wanted != entry else { return nil }
        } else {
            guard issuing, !source.found.row.deleted, !source.isDeceased else { return nil }
            guard try source.formerIDs.allSatisfy({ try ledger.entry($0)?.dispensed ?? 0 == 0 })
            else {
                throw NodeError(
                    .conflict, "this prescription was dispensed from before its patient changed",
                    hint: "write a new prescription for what is still needed")
            }
            wanted = WirePrescriptionState()
            wanted.terms = try terms(of: source)
        }
        var issue = WireIssuePrescription()
        issue.key = [UInt8](try source.token.key().publicKey.rawRepresentation).field
        issue.terms = wanted.terms
        return .issue(issue)
    }

    private static func cancellation(_ id: Digest) -> WirePrescriptionCommand.OneOf_Command {
        var cancel = WireCancelPrescription()
        cancel.prescription = id.bytes.field
        return .cancel(cancel)
    }

    /// Cancels what is about to be erased: afterwards its entry cannot be found.
    func withdraw(_ record: Identifier) async throws {
        guard let id = try await source(record)?.id, try ledger.entry(id)?.cancelledMs == 0 else {
            return
        }
        _ = try await ledger.submit(Self.cancellation(id))
    }

    /// Shows a prescription to a pharmacist who has its token, and audits that.
    ///
    /// The ledger is brought up to date first, so no dispense that begins after a change to the
    /// record can miss it.
    ///
    /// - Parameter abroad: the name of a pharmacy in another network, which gets no share.
    func present(_ question: PrescriptionQuestion, to pharmacist: Caller, abroad: String? = nil)
        async throws -> PrescriptionAnswer
    {
        let token = try PrescriptionToken(text: question.token)
        guard var source = try await synchronize(token.record),
            try source.id == token.id(issuer: access.member), try ledger.entry(source.id) != nil
        else { throw PrescriptionToken.unknown }
        guard !mustWait(token.record),
            try await command(for: source, issuing: false) == nil || records.outbox == nil
        else { throw Self.notSent }
        let request = AccessRequest(
            pharmacist, purpose: .treat, workstation: abroad ?? "prescription token")
        let objects =
            try pharmacist.member != access.member
            && disclosures.objects(
                to: access.caller(pharmacist), getting: source.found, for: .treat)
        // A pharmacy that has dispensed must still be able to record and to undo that.
        if objects, try !isDispensed(question.fill, from: source, by: pharmacist.member) {
            try await access.log.keep(
                request, [AccessNote(.refusal, of: source.found.data.subject, nil)])
            throw NodeError(
                .forbidden, "the patient has objected to sharing with this pharmacy",
                hint: "she can withdraw her objection at \(try ledger.name(of: access.member)), "
                    + "or use another pharmacy")
        }
        let ending = objects ? nil : source.ending
        if let version = question.version, version != source.stored.row.version {
            guard let earlier = try await self.source(token.record, version: version),
                earlier.stored.sidecar.patient == source.found.data.subject
            else { throw PrescriptionToken.unknown }
            source = earlier
        }
        let stored = source.stored
        let patient = try await patient(of: source)
        var answer = PrescriptionAnswer(height: ledger.height, version: stored.row.version)
        answer.transaction = try records.index.transaction(of: stored.row)?.description ?? ""
        answer.disclosure =
            Wire.encode(OrderDisclosure.make(stored.content, secret: source.secret)).field
        answer.medicine = try await medicine(of: source).map { Data($0) }
        answer.sensitivity = source.found.data.sensitivity.codes
        answer.prescriber = "\(stored.sidecar.author)"
        answer.prescriberName = try await prescriberName(of: source)
        answer.ending = ending
        var allergy: Identifier?
        if !objects, !source.isEnded {
            let all = try await overrides(of: source)
            allergy = try await unreviewedAllergy(source, all, for: pharmacist.member)
            answer.hasUnreviewedAllergy = allergy != nil
            answer.isReportedStopped = try isReportedStopped(source)
            answer.overrideCount = all.count
            let offered = abroad == nil ? all : []
            answer.overrides = try await share(offered, of: source, with: pharmacist.member)
                .map { "\($0.row.record)" }
        }
        let person = objects ? nil : try patient.parsed()
        answer.patient = "\(patient.row.record)"
        answer.patientName = person?["name"]?.humanName
        answer.birthDate = person?["birthDate"]?.string
        // A pharmacy that has dispensed must be able to call about a recall.
        let phone = person?.items("telecom").first { $0["system"]?.string == "phone" }
        if question.version != nil { answer.phone = phone?["value"]?.string }
        var note = AccessNote(.opening, of: source.found.data.subject, nil)
        note.step = .order
        let trail = access.trail()
        for case let record? in [token.record, patient.row.record, allergy] {
            trail.add(note, record: record)
        }
        try await trail.settle(request)
        return answer
    }

    func isDispensed(_ fill: String?, from source: Source, by member: Identifier) throws
        -> Bool
    {
        guard let id = fill.flatMap({ Identifier(hex: $0) }) else { return false }
        let made = try ledger.state.overlay.value(.fill(id, of: member), as: WireFillState.self)
        return made.flatMap { Digest($0.prescription) } == source.id
    }

    /// The Patient whom a prescription is for.
    func patient(of source: Source) async throws -> StoredVersion {
        guard let row = source.patient else {
            throw MedicationOrder.unfit(
                "is for a Patient who is not registered here", "correct its subject")
        }
        return try await records.open(row, for: .delivery)
    }

    /// The CodeableConcept of the medicine, however it is named.
    func concept(of source: Source) async throws -> JSONView? {
        try await medicine(of: source).map { try JSONDocument(parsing: $0).root }
            ?? source.order.concept
    }

    /// The CodeableConcept of a medicine that is named by reference, as it was when the prescriber
    /// signed: any staff can change a Medication afterwards.
    func medicine(of source: Source) async throws -> [UInt8]? {
        guard let reference = source.order.json.reference("medicationReference") else { return nil }
        if let contained = source.order.concept { return Array(contained.rawBytes) }
        guard let id = reference.id(ofType: "Medication"),
            let current = try records.index.current(type: "Medication", fhirID: id)
        else { return nil }
        let history = try records.index.history(record: current.record).filter { !$0.deleted }
        let signedMs = source.stored.row.lastUpdatedMs
        guard let row = history.first(where: { $0.lastUpdatedMs <= signedMs }) ?? history.last
        else { return nil }
        return try await records.open(row, for: .delivery).parsed()["code"].map {
            Array($0.rawBytes)
        }
    }

    /// The name in a person's Practitioner, if they have one. One that does not open holds up no
    /// dispense.
    static func practitionerName(_ person: Identifier, _ records: Records) async throws -> String? {
        guard let row = try records.resources("Practitioner", ofPerson: person).first else {
            return nil
        }
        do {
            return try await records.open(row, for: .bookkeeping).parsed()["name"]?.humanName
        } catch let error as NodeError {
            FailureLog.note("reading a practitioner's name", error)
            return nil
        }
    }
}

extension Issuer: MemberCallHandler {
    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        if call.name == LabelQuestion.name {
            return try await label(call.question(), for: call.member)
        }
        if call.name == ConnectedQuestion.name {
            return try await prescriptions(call.question(), for: call.member)
        }
        guard call.name == PrescriptionQuestion.name else { return nil }
        let question: PrescriptionQuestion = try call.question()
        guard let id = Identifier(hex: question.pharmacist),
            let person = try PeopleDirectory(state: ledger.state).person(id),
            person.member == call.member, person.knownRoles.contains(.pharmacist)
        else { throw NodeError(.forbidden, "only a pharmacist may redeem a prescription token") }
        let pharmacist = Caller(
            person: id, member: call.member, roles: person.knownRoles, tier: .bearer, key: nil,
            evidence: .zero)
        return try await present(question, to: pharmacist)
    }
}

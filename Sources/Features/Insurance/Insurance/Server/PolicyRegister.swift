import CairnKit
import ClaimRules
import FoundationEssentials
import InsuranceContract

/// A policy whose terms are those on the ledger.
struct Policy: Sendable {
    let id: Identifier
    let entry: WireInsuranceEntry
    let file: PolicyFile
    let terms: PolicyTerms
    let plan: InsurancePlan

    /// The last day, also of a policy that a party ended early.
    var end: String? {
        [terms.end, entry.endedMs > 0 ? InsuranceService.day(entry.endedMs) : nil]
            .compactMap { $0 }.min()
    }

    var status: PolicyView.Status {
        entry.endedMs > 0 ? .ended : entry.isSigned ? .active : .requested
    }

    var facts: ClaimFacts {
        var facts = ClaimFacts()
        facts.coverageStart = terms.start
        facts.coverageEnd = end
        facts.deathDay = file.insured?.deathDate
        return facts
    }

    func covers(_ day: String) -> Bool { terms.start <= day && day <= end ?? day }
}

/// Manages policies from request to signature and end, and finds the one for a claim.
struct PolicyRegister: InsurancePart {
    let insurance: InsuranceService

    /// Policies of one person at one insurer, over a lifetime.
    private static let policiesMax = 256

    func policy(_ id: Identifier, _ entry: WireInsuranceEntry, isInsurers: Bool) async throws
        -> Policy?
    {
        guard try !ledger.isErased(entry),
            let file: PolicyFile = try await store.read(id.fileName(isInsurers: isInsurers)),
            file.terms.commitment == entry.commitment
        else { return nil }
        let terms: PolicyTerms = try file.terms.decoded()
        let plan = try readable { try InsurancePlan(json: [UInt8](terms.plan)) }
        return Policy(id: id, entry: entry, file: file, terms: terms, plan: plan)
    }

    // MARK: At the patient's member

    /// Writes a draft Coverage and sends it to the insurer. A repeated request returns the first.
    func requestPolicy(_ reader: RecordReader, _ request: NewPolicyRequest) async throws
        -> PolicyView
    {
        guard let patientID = request.patient, let insurerName = request.insurer else {
            throw NodeError(
                .badRequest, "\(request.patient == nil ? "patient" : "insurer") is required")
        }
        try parties.requireStaff(reader)
        try ledger.requireActive()
        let start = request.start ?? InsuranceService.day(clock())
        for day in [start, request.end ?? start]
        where day.utf8.count != 10 || FHIRTime.range(day) == nil || day < start {
            throw NodeError(
                .unprocessable,
                "a policy's start and end must be dates such as 2027-01-31, in order"
            )
        }
        let text = "Patient/" + patientID.trimmingPrefix("Patient/")
        guard let patient = try reader.cited(text), patient.data.share == nil,
            let subject = patient.data.subject
        else { throw NodeError(.notFound, "this member has no Patient with this id") }
        let insurer = try parties.insurer(named: [insurerName])
        guard try insurance.discloser.permits(patient, to: insurer.id.bytes.field) else {
            throw PlanCatalogue.notPermitted(insurer)
        }
        let offered = try await insurance.planCatalogue.plans(reader, insurer: "\(insurer.id)")
        let planID = request.plan ?? InsurancePlan.standard.id
        guard let plan = offered.first(where: { $0.id == planID }) else {
            throw NodeError(
                .unprocessable, "\(insurer.name) has no such plan",
                hint: "its plans are " + offered.map(\.id).joined(separator: ", "))
        }
        let name = "\(subject) \(insurer.id) \(plan.id) \(start) \(request.end ?? "")"
        var id = try store.key.token("policy", name).identifier()
        while let earlier = try state.overlay.insurance(id),
            try earlier.endedMs > 0 || ledger.isErased(earlier)
        {
            id = try store.key.token("policy", "\(id)").identifier()
        }
        let terms = PolicyTerms(
            salt: InsuranceService.salt(), plan: Data(plan.json), start: start, end: request.end)
        let draft = Self.coverage(id, terms, plan, patient: patient.row.reference, insurer: insurer)
        try await open(id, terms, draft, at: insurer.id, reader)
        do { try await catchUp(policy: id) } catch { insurance.worker.putOff(id) }
        return try await policy(reader, "\(id)")
    }

    private func open(
        _ id: Identifier, _ terms: PolicyTerms, _ coverage: JSONObject, at insurer: Identifier,
        _ reader: RecordReader
    ) async throws {
        let name = id.fileName(isInsurers: false)
        let caller = reader.request.caller
        let turn = await insurance.turns.take([name])
        defer { turn.end() }
        guard try state.overlay.insurance(id) == nil else { return }
        let file = PolicyFile(id: "\(id)", terms: try JSONEncoder().encode(terms))
        let draft = try await records.planUpdate(
            type: "Coverage", id: "\(id)", body: coverage.bytes,
            WriteRequest(caller: caller, reader: reader))
        let writes = try [draft] + store.plan([store.file(name, file)], by: caller)
        var command = WireInsuranceRequest()
        command.insurer = insurer.bytes.field
        command.terms = file.terms.commitment
        command.record = draft.record.bytes.field
        try await ledger.act(
            .request(command), on: id, for: caller.person, writing: (writes, caller))
    }

    private static func coverage(
        _ id: Identifier, _ terms: PolicyTerms, _ plan: InsurancePlan, patient: String,
        insurer: InsurerView
    ) -> JSONObject {
        let kind = JSONObject.concept(
            "http://terminology.hl7.org/CodeSystem/coverage-class", "plan")
        return JSONObject([
            "resourceType": "Coverage", "id": "\(id)",
            "identifier": [JSONObject.identifier(PolicyView.system, "\(id)")],
            "status": "draft", "subscriberId": "\(id)",
            "beneficiary": JSONObject.reference(patient),
            "period": JSONObject(["start": terms.start, "end": terms.end]),
            "payor": [insurer.reference],
            "class": [JSONObject(["type": kind, "value": plan.id, "name": plan.name])],
        ])
    }

    /// Sends a policy that the insurer has yet to sign, and gives the Coverage the ledger's status.
    func catchUp(policy id: Identifier) async throws {
        let turn = await insurance.turns.take([id.fileName(isInsurers: false)])
        defer { turn.end() }
        let entry = try await ledger.entry(id)
        guard let policy = try await policy(id, entry, isInsurers: false),
            let row = try Identifier(entry.record).flatMap(records.index.current(record:)),
            !row.deleted
        else { return }
        let stored = try await records.open(row, for: .rewrite)
        let coverage = try JSONDocument(parsing: stored.content).root
        let status = [.active: "active", .ended: "cancelled"][policy.status] ?? "draft"
        if coverage["status"]?.string != status {
            let period = JSONObject(["start": policy.terms.start, "end": policy.end])
            let isInOrder = policy.terms.start <= policy.end ?? policy.terms.start
            let json = coverage.setting(["status": status, "period": isInOrder ? period : nil])
                .bytes
            try await store.write(
                [.init(type: row.type, id: row.fhirID, json: json, like: stored.sidecar)],
                by: try parties.reader(for: entry).request.caller)
        }
        guard entry.officer.isEmpty, entry.endedMs == 0, let subject = stored.sidecar.patient,
            let found = try records.index.found(record: row.record),
            try insurance.discloser.permits(found, to: entry.insurer)
        else { return insurance.outbox.withLock { _ = $0.audited.remove(id) } }
        try await insurance.discloser.noteHandOver(id, of: stored, to: entry.insurer)
        var file = policy.file
        file.insured = Insured(try await patient(subject)?.json)
        file.insured?.pseudonym = try insurance.sender.pseudonym("\(subject)", at: entry.insurer)
        let _: Bool = try await insurance.calls.ask(entry.insurer, .enrol, file)
    }

    private func patient(_ subject: Identifier?) async throws -> (id: String, json: JSONView)? {
        let rows = try subject.map { try records.index.records(ofSubject: $0, type: "Patient") }
        guard let row = rows?.first(where: { !$0.deleted }) else { return nil }
        return (
            row.fhirID,
            try JSONDocument(parsing: try await records.open(row, for: .delivery).content).root
        )
    }

    // MARK: At the insurer

    /// Files a request for an officer to sign, if its plan is one of this insurer's.
    func enrol(_ file: PolicyFile, from asker: Identifier) async throws {
        let (id, entry) = try await insurance.calls.addressed(file.id, by: asker, isPolicy: true)
        let name = id.fileName(isInsurers: true)
        let turn = await insurance.turns.take([name])
        defer { turn.end() }
        guard try store.row(name) == nil else { return }
        guard file.terms.commitment == entry.commitment, let insured = file.insured,
            let terms: PolicyTerms = try? file.terms.decoded()
        else { throw NodeError(.badRequest, "the policy does not match its commitment") }
        let officer = try parties.responsibleOfficer(Data())
        guard
            try await insurance.planCatalogue.ownPlans().contains(where: {
                Data($0.json) == terms.plan
            })
        else {
            // The plan was replaced meanwhile.
            _ = try await ledger.attempt(.end(true), on: id, for: officer.person)
            return
        }
        var write = try store.file(name, file, keys: insured.searchKeys(try store.key))
        write.patient = try insurance.citedCopies.subject(of: insured, at: entry.member)
        try await store.write([write], by: officer)
    }

    /// The signed policy that a claim or an eligibility request is for: the one that it names, else
    /// one that covers the day, else the newest.
    ///
    /// - Parameter kept: the policy under which the claim was decided before.
    func policy(of insured: Insured, on day: String, kept: String? = nil) async throws -> Policy? {
        let found = try await signedPolicies(of: insured, kept: kept)
        return found.first { "\($0.id)" == insured.policy }
            ?? found.max {
                ($0.covers(day) ? 1 : 0, $0.entry.sinceMs, $0.id)
                    < ($1.covers(day) ? 1 : 0, $1.entry.sinceMs, $1.id)
            }
    }

    /// A patient's signed policies, also those that have ended; or only `kept`, if that is one.
    func signedPolicies(of insured: Insured, kept: String? = nil) async throws -> [Policy] {
        let keys = insured.searchKeys(try store.key)
        let matching = try store.names(withKeys: keys, atMost: Self.policiesMax)
            .compactMap { $0.split(separator: "-").last.map(String.init) }
        var found = [Policy]()
        for text in Set(matching + [kept, insured.policy].compactMap { $0 }) {
            guard let (id, entry) = try ledger.find(text, isPolicy: true), entry.isSigned,
                ledger.isOwn(entry.insurer),
                let policy = try await policy(id, entry, isInsurers: true)
            else { continue }
            if text == kept { return [policy] }
            guard let holder = policy.file.insured,
                insured.resembles(holder, sharesKey: matching.contains(text))
            else { continue }
            found.append(policy)
        }
        return found
    }

    /// An officer signs a policy for the insurer.
    @discardableResult
    func issuePolicy(_ reader: RecordReader, _ text: String) async throws -> PolicyView {
        try parties.requireOfficer(reader)
        let view = try await policy(reader, text)
        let (id, entry) = try ledger.entry(text, isPolicy: true)
        guard entry.endedMs == 0 else {
            throw NodeError(
                .conflict, "the policy has ended",
                hint: "the patient's member can request a new one")
        }
        guard !view.isSignedByInsurer else { return view }
        try await ledger.act(.issue(entry.commitment), on: id, for: reader.request.caller.person)
        return try await policy(reader, text)
    }

    // MARK: For both

    /// Either party ends a policy today, or declines a request.
    @discardableResult
    func endPolicy(_ reader: RecordReader, _ text: String) async throws -> PolicyView {
        let view = try await policy(reader, text)
        guard view.status != .ended else { return view }
        guard view.actions.contains(.end) else {
            throw NodeError(.forbidden, "a guardian who only reads cannot end a policy")
        }
        let (id, _) = try ledger.entry(text, isPolicy: true)
        let isUnnamed =
            try !parties.isStaff(reader) && !parties.isOfficer(reader)
            && SealedSigners.areActive(state.overlay)
        let person = isUnnamed ? access.identity.node : reader.request.caller.person
        try await ledger.act(.end(true), on: id, for: person)
        return try await policy(reader, text)
    }

    func policy(_ reader: RecordReader, _ text: String) async throws -> PolicyView {
        let (id, entry) = try ledger.entry(text, isPolicy: true)
        guard let view = try await view(ofPolicy: id, entry, reader) else {
            reader.noteAbsence()
            throw InsuranceLedger.missing(isPolicy: true)
        }
        return view
    }

    /// The newest policies that the caller may see.
    ///
    /// - Parameter last: the last policy of the page before.
    func policies(
        _ reader: RecordReader, patient: String? = nil, after last: CasePlace? = nil,
        limit: Int = .max
    ) async throws -> [PolicyView] {
        let ids =
            try insurance.viewer.subjects(patient, reader).map {
                try insurance.viewer.entries(about: $0, isPolicy: true)
                    .filter { CasePlace($0).follows(last) }.map(\.id)
            } ?? insurance.cases.ids(at: { $0.follows(last) }, where: \.isPolicy)
        return try await views(of: ids, reader, limit: limit)
    }

    /// The first of some policies that the caller may see.
    func views(of ids: [Identifier], _ reader: RecordReader, limit: Int = .max) async throws
        -> [PolicyView]
    {
        var views = [PolicyView]()
        for id in ids where views.count < limit {
            guard let entry = try state.overlay.insurance(id) else { continue }
            if let view = try await view(ofPolicy: id, entry, reader) { views.append(view) }
        }
        return views
    }

    private func view(ofPolicy id: Identifier, _ entry: WireInsuranceEntry, _ reader: RecordReader)
        async throws -> PolicyView?
    {
        let coverage = try insurance.viewer.source(of: entry, reader)
        let isInsurers = parties.isOfficer(reader) && ledger.isOwn(entry.insurer)
        guard coverage != nil || isInsurers,
            let policy = try await policy(id, entry, isInsurers: coverage == nil)
        else { return nil }
        if coverage == nil { try insurance.citedCopies.note(.opening, of: entry, reader) }
        let patient = try await patient(coverage?.data.subject)
        let speaks = try await insurance.viewer.speaks(reader, for: coverage?.data.subject)
        var actions = Set<PolicyView.Action>()
        if isInsurers, entry.officer.isEmpty { actions.insert(.issue) }
        if speaks, entry.holder.isEmpty { actions.insert(.sign) }
        if isInsurers || speaks || parties.isStaff(reader) { actions.insert(.end) }
        var command = WireInsuranceCommand()
        command.id = id.bytes.field
        command.accept = entry.commitment
        let insured =
            policy.file.insured ?? Insured(patient?.json)
        let isOver =
            try entry.endedMs > 0 || state.departedName(of: Identifier(entry.insurer)) != nil
        return PolicyView(
            id: "\(id)", status: isOver ? .ended : policy.status,
            isSignedByInsurer: !entry.officer.isEmpty,
            isSignedByPatient: !entry.holder.isEmpty,
            member: try parties.name(of: Identifier(entry.member)),
            insurer: try parties.name(of: Identifier(entry.insurer)), patientName: insured.name,
            patient: patient?.id, plan: policy.plan, start: policy.terms.start, end: policy.end,
            signCommand: Hex.encode(Wire.encode(command)), actions: isOver ? [] : actions
        )
    }
}

extension PolicyRegister: IntentValidator {
    /// The contract checks only that a patient or guardian signs. This node checks that the signer
    /// may act for the policy's patient.
    func validate(_ intent: Intent, _ stamps: [EStamp], _ reader: RecordReader?) async throws {
        guard intent.contract == Contracts.Name.claims.rawValue else { return }
        let command = try Wire.decode(
            WireInsuranceCommand.self, from: intent.command, what: "command",
            limitBytes: WireLimit.intentBytes)
        guard case .accept = command.command, let id = Identifier(command.id),
            let record = try state.overlay.insurance(id).flatMap({ Identifier($0.record) }),
            let subject = try records.index.subject(of: record),
            let speaker = try await records.authority.speaker(intent.author, for: subject),
            speaker.capacity != .witnessed
        else {
            throw NodeError(
                .forbidden, "only the patient or their guardian can sign this policy",
                hint: "`cairn policy list` shows your policies")
        }
        try await access.note(.insurance, by: intent.author, for: subject)
    }
}

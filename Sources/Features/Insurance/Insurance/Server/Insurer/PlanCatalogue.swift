import CairnKit
import ClaimRules
import FoundationEssentials

/// Maintains an insurer's plans, and answers eligibility requests from them.
struct PlanCatalogue: InsurancePart {
    let insurance: InsuranceService

    /// All plans must fit one answer to another member.
    private static let plansMax = 64
    private static let plansBytesMax = 2 << 20
    private static let plansKey = "plan"

    func plan(_ id: String) async throws -> InsurancePlan? {
        let json: Data? = try await store.read("plan-" + id)
        return try json.map { try InsurancePlan(json: [UInt8]($0)) }
    }

    /// By id. There is always one called `standard`.
    func ownPlans() async throws -> [InsurancePlan] {
        var plans = [InsurancePlan]()
        for name in try store.names(withKeys: [Self.plansKey], atMost: Self.plansMax) {
            if let plan = try await plan(String(name.dropFirst("plan-".count))) {
                plans.append(plan)
            }
        }
        if !plans.contains(where: { $0.id == InsurancePlan.standard.id }) {
            plans.append(.standard)
        }
        return plans.sorted { $0.id < $1.id }
    }

    /// - Parameter insurer: `nil` for the officer's own.
    func plans(_ reader: RecordReader, insurer name: String? = nil) async throws -> [InsurancePlan]
    {
        let own = parties.isOfficer(reader) ? "\(member)" : ""
        let insurer = try parties.insurer(
            named: [name ?? own], hint: "name one with --insurer or ?insurer=")
        let all: [Data] = try await insurance.calls.ask(insurer.id.bytes.field, .plans, true)
        return try all.map { json in try readable { try InsurancePlan(json: [UInt8](json)) } }
    }

    /// Adds or replaces a plan. A policy keeps the terms with which it was requested.
    @discardableResult
    func savePlan(_ reader: RecordReader, _ json: [UInt8]) async throws -> InsurancePlan {
        try parties.requireOfficer(reader)
        try ledger.requireActive()
        let plan = try readable { try InsurancePlan(json: json) }
        let turn = await insurance.turns.take([Self.plansKey])
        defer { turn.end() }
        let all = try await ownPlans().filter { $0.id != plan.id } + [plan]
        guard all.count <= Self.plansMax, all.map(\.json.count).reduce(0, +) <= Self.plansBytesMax
        else {
            throw NodeError(
                .tooLarge,
                "an insurer can have \(Self.plansMax) plans of \(Self.plansBytesMax) bytes in all",
                hint: "replace a plan by using its id")
        }
        try await store.write(
            [try store.file("plan-" + plan.id, Data(plan.json), keys: [Self.plansKey])],
            by: reader.request.caller)
        return plan
    }

    /// Asks the insurer of a CoverageEligibilityRequest. Neither side stores it.
    func eligibility(
        _ reader: RecordReader, _ body: [UInt8], insurer given: String? = nil,
        base: ServerBase? = nil
    ) async throws -> [UInt8] {
        try parties.requireStaff(reader)
        var intake = ClaimIntake(reader, base: base)
        try intake.read(body, type: "CoverageEligibilityRequest")
        let request = intake.wanted[0]
        guard let reference = request["patient"], reference.kind == .object else {
            throw NodeError(.unprocessable, "CoverageEligibilityRequest.patient is required")
        }
        let names = try await intake.insurerNames(of: request)
        let insurer = try parties.insurer(
            named: names + [given, intake.insurer].compactMap { $0 },
            hint: ClaimSubmitter.insurerHint)
        let local = try reader.cited(try await intake.patient(of: request, creating: nil))
        var patient = try await intake.follow(reference, in: request)
        if let local {
            patient = try JSONDocument(parsing: try await reader.opened(local.row).content).root
        }
        var insured = Insured(patient, reference: reference)
        insured.policy = try insurance.sender.policyNumber(
            in: request, coverage: await intake.coverage(of: request))
        insured.pseudonym = try insurance.sender.pseudonym(
            local?.data.subject.map { "\($0)" } ?? "", at: insurer.id.bytes.field)
        let asked = JSONObject([
            "purpose": request["purpose"], "servicedDate": request["servicedDate"],
            "servicedPeriod": request["servicedPeriod"], "item": request["item"],
        ])
        try await release(request.items("item"), of: local, to: insurer)
        let answer: Data = try await insurance.calls.ask(
            insurer.id.bytes.field, .eligibility,
            InsuranceCall.Eligibility(insured: insured, request: Data(asked.bytes)))
        let named = JSONObject([
            "identifier": request.items("identifier").first, "display": "Eligibility request",
        ])
        return try readable { try answer.json }.setting([
            "patient": JSONObject([
                "reference": local?.row.reference,
                "display": insured.name.isEmpty ? "The patient" : insured.name,
            ]),
            "insurer": insurer.reference, "request": named,
        ]).bytes
    }

    /// Refuses an eligibility request that the patient does not permit, and records a permitted one
    /// in the patient's access log.
    private func release(_ items: [JSONView], of patient: FoundRecord?, to insurer: InsurerView)
        async throws
    {
        let bill = JSONObject(["resourceType": "Claim", "item": items])
        let label = SensitivityLabel(of: try bill.parsed(), by: records.sensitivity)
        let classes = Choice<Sensitivity>(names: Set(label.codes))
        let party = insurer.id.bytes.field
        guard
            try patient.map({ try insurance.discloser.permits($0, as: classes, to: party) })
                ?? classes.isEmpty
        else {
            throw Self.notPermitted(insurer)
        }
        guard let patient else { return }
        try await insurance.discloser.noteHandOver(
            of: patient.row.record, about: patient.data.subject, to: party)
    }

    static func notPermitted(_ insurer: InsurerView) -> NodeError {
        NodeError(
            .forbidden, "the patient has not permitted sending this to \(insurer.name)",
            hint: "she can withdraw an objection, or consent for a sensitive service")
    }

    /// At the insurer: the response, to which the provider adds its own references.
    func eligibility(_ asked: InsuranceCall.Eligibility) async throws -> Data {
        let request = try readable { try asked.request.json }
        let created = Instant.format(Int64(clamping: clock()))
        let date = request["servicedDate"] ?? request["servicedPeriod"]?["start"]
        let day = ServiceDay.first(of: date?.string) ?? InsuranceService.day(clock())
        let policy = try await insurance.policyRegister.policy(of: asked.insured, on: day)
        var facts = policy?.facts ?? ClaimFacts()
        if let policy {
            try await insurance.accountBook.account("\(policy.id)").inform(&facts, besides: nil)
        }
        let coverage = JSONObject([
            "identifier": policy.map { JSONObject.identifier(PolicyView.system, "\($0.id)") },
            "display": policy?.plan.name ?? "No signed policy",
        ])
        let none = JSONObject()
        let response = (policy?.plan ?? .standard).eligibilityResponse(
            to: request, facts: facts, isActive: policy != nil, created: created,
            references: (patient: none, insurer: none, request: none, coverage: coverage))
        return Data(response.bytes)
    }
}

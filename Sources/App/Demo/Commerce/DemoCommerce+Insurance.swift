import CairnKit
import SampleData

/// A visit to the hospital, and its claim.
private struct DemoClaim: Sendable {
    typealias Service = (code: String, name: String, dollars: Int)

    /// Names the step and the Encounter.
    let id: String
    var patient = DemoCommerce.maren
    let officer: DemoUser
    let daysAgo: Int
    let services: [Service]
    /// Without a cited Encounter, the rules leave the claim to an officer.
    var citesVisit = true
    /// The Encounter of another claim, which this one bills again.
    var earlierVisit: String?

    static let consultation: Service = ("11429006", "Consultation", 140)
    static let paid = DemoClaim(
        id: "demo-diabetes-review", officer: .insurerOfficer, daysAgo: 41,
        services: [consultation, ("43396009", "Hemoglobin A1c measurement", 35)])
    /// The paid services again, sent to the other insurer.
    static let duplicate = DemoClaim(
        id: "demo-billed-twice", officer: .secondInsurerOfficer, daysAgo: paid.daysAgo,
        services: paid.services, earlierVisit: paid.id)

    /// Paid at ten times its price, and then corrected, so that the hospital owes a refund.
    static let mistyped = DemoClaim(
        id: "demo-physiotherapy", officer: .insurerOfficer, daysAgo: 34,
        services: [("91251008", "Physiotherapy", 600)])
    static let corrected = DemoClaim(
        id: "demo-correction", officer: mistyped.officer, daysAgo: mistyped.daysAgo,
        services: [("91251008", "Physiotherapy", 60)], earlierVisit: mistyped.id)

    /// In this order: approved, pending, denied, and pending for want of a policy.
    static let others = [
        DemoClaim(
            id: "demo-eye-examination", officer: .insurerOfficer, daysAgo: 27,
            services: [("134395001", "Diabetic retinopathy screening", 95)]),
        DemoClaim(
            id: "demo-knee-mri", officer: .insurerOfficer, daysAgo: 16,
            services: [("241641004", "MRI of knee", 780)], citesVisit: false),
        DemoClaim(
            id: "demo-cosmetic", officer: .insurerOfficer, daysAgo: 9,
            services: [(DemoCommerce.cosmetic, "Cosmetic surgery", 420)]),
        DemoClaim(
            id: "demo-cardiology", patient: DemoCommerce.gregor, officer: .secondInsurerOfficer,
            daysAgo: 5, services: [consultation, ("29303009", "Electrocardiogram", 60)]),
    ]
}

extension DemoCommerce {
    fileprivate static let gregor = "Patient/\(SampleStory.patientID(.fibrillation, at: .hospital))"
    fileprivate static let cosmetic = "172130003"
    private static let snomed = "http://snomed.info/sct"
    private static let terminology = "http://terminology.hl7.org/CodeSystem/"

    /// Covers nearly everything in any currency, so that a user's own claim is adjudicated.
    private static let comprehensive = """
        {"id": "comprehensive", "name": "Comprehensive", "copayment": {"percent": 10},
         "services": [{"name": "Cosmetic surgery", "code": "\(cosmetic)", "coverage": "excluded"}],
         "otherServices": "covered"}
        """
    private static let essential = """
        {"id": "essential", "name": "Essential", "currency": "USD", "deductible": 100,
         "copayment": {"percent": 20}, "annualLimit": 25000,
         "services": [
           {"name": "Consultation", "code": "11429006", "tariff": 120, "deductible": false},
           {"name": "Electrocardiogram", "code": "29303009", "tariff": 45},
           {"name": "MRI of knee", "code": "241641004", "tariff": 600, "priorAuthorisation": true}],
         "otherServices": "review"}
        """

    func setUpInsurance() async throws {
        try await concurrently([DemoUser.insurerOfficer, .secondInsurerOfficer]) { officer in
            try await layout.step("policy-\(officer.member.folder)") {
                try await insureMaren(with: officer)
            }
        }
        try await layout.step("policy-request") {
            _ = try await requestPolicy(
                for: Self.gregor, "essential", .secondInsurer, since: day(-30))
        }
        let paid = [DemoClaim.paid, DemoClaim.mistyped]
        try await concurrently(paid + DemoClaim.others) { claim in
            try await layout.step(claim.id) {
                let id = try await submit(claim)
                if paid.contains(where: { $0.id == claim.id }) {
                    try await settle(id, by: claim.officer)
                }
                if !claim.citesVisit { try await question(id, by: claim.officer) }
            }
        }
        try await layout.step(DemoClaim.duplicate.id) {
            try await catchUp(.secondInsurer, with: .hospital)
            _ = try await submit(.duplicate)
        }
        try await layout.step(DemoClaim.corrected.id) {
            // Its idempotency key makes the repeated submission return the first one's id.
            let prior = try await submit(.mistyped)
            _ = try await submit(.corrected, replacing: prior)
        }
    }

    private func insureMaren(with officer: DemoUser) async throws {
        let insurer = try layout.client(officer)
        for plan in [Self.comprehensive, Self.essential] {
            try await insurer.send(
                .post, "/api/v1/insurance-plans", plan.utf8, as: "application/json")
        }
        try await catchUp(.hospital, with: officer.member)
        let policy = try await requestPolicy(
            for: Self.maren, "comprehensive", officer.member, since: "2000-01-01")
        let id = policy["id"]?.string ?? ""
        try await waitUntil("the policy has not reached the insurer", log: layout.log(.hospital)) {
            try await insurer.get("/api/v1/policies/\(id)") != nil
        }
        try await insurer.post("policies/\(id)/issue", [:])
        try await catchUp(.hospital, with: officer.member)
        try await layout.run(["policy", "sign", id], as: try .named("patient"))
    }

    private func requestPolicy(
        for patient: String, _ plan: String, _ insurer: DemoMember, since start: String
    ) async throws -> JSONView {
        try await layout.client(try .named("clerk")).post(
            "policies", ["patient": patient, "insurer": insurer.name, "plan": plan, "start": start])
    }

    /// Records the visit, and returns the claim's id once the insurer has answered.
    private func submit(_ claim: DemoClaim, replacing prior: String? = nil) async throws -> String {
        let doctor = try layout.client(try .named("doctor"))
        let date = day(-claim.daysAgo)
        let patient = JSONObject.reference(claim.patient)
        let visit = claim.earlierVisit ?? claim.id
        if visit == claim.id, claim.citesVisit {
            let encounter = JSONObject([
                "status": "finished",
                "class": JSONObject(["system": Self.terminology + "v3-ActCode", "code": "AMB"]),
                "type": claim.services.prefix(1).map { JSONObject(["text": $0.name]) },
                "subject": patient,
                "period": JSONObject(["start": date + "T09:00:00Z", "end": date + "T09:30:00Z"]),
            ])
            try await doctor.put("Encounter", visit, encounter)
        }
        func money(_ dollars: Int) -> JSONObject {
            JSONObject(["value": dollars, "currency": "USD"])
        }
        let items = claim.services.enumerated().map { place, service in
            JSONObject([
                "sequence": place + 1,
                "productOrService": Self.concept(Self.snomed, service.code, service.name),
                "servicedDate": date, "net": money(service.dollars),
                "encounter": claim.citesVisit ? [JSONObject.reference("Encounter/\(visit)")] : nil,
            ])
        }
        let insurer = JSONObject(["display": claim.officer.member.name])
        let coverage = try await coverage(of: claim, at: doctor) ?? insurer
        let related = prior.map { [JSONObject(["claim": JSONObject.reference("Claim/\($0)")])] }
        let resource = JSONObject([
            "resourceType": "Claim", "status": "active",
            "type": Self.concept(Self.terminology + "claim-type", "professional"), "use": "claim",
            "patient": patient, "created": date, "insurer": insurer,
            "provider": JSONObject(["display": DemoMember.hospital.name]),
            "priority": Self.concept(Self.terminology + "processpriority", "normal"),
            "insurance": [JSONObject(["sequence": 1, "focal": true, "coverage": coverage])],
            "related": related,
            "item": items, "total": money(claim.services.map(\.dollars).reduce(0, +)),
        ])
        let response = try await doctor.send(
            .post, "/fhir/Claim/$submit", resource.bytes, as: "application/fhir+json",
            idempotencyKey: claim.id)
        let id = response["id"]?.string ?? ""
        try await wait(for: id, at: doctor) { $0 != "submitted" }
        return id
    }

    /// A reference to the patient's Coverage with the claim's insurer.
    private func coverage(of claim: DemoClaim, at client: DemoClient) async throws -> JSONObject? {
        let found = try await client.list("entry", at: "/fhir/Coverage?patient=\(claim.patient)")
            .compactMap { $0["resource"] }
            .first { $0.items("payor").first?["display"]?.string == claim.officer.member.name }
        return found?["id"]?.string.map { JSONObject.reference("Coverage/\($0)") }
    }

    /// The insurer pays, and the hospital confirms it.
    private func settle(_ id: String, by officer: DemoUser) async throws {
        let payer = try layout.client(officer)
        let payee = try layout.client(try .named("clerk"))
        if try await status(of: id, at: payer) == "approved" {
            try await payer.post("claims/\(id)/payment", ["reference": "Transfer 4471"])
        }
        try await wait(for: id, at: payee) { $0 == "paid" || $0 == "settled" }
        if try await status(of: id, at: payee) == "paid" {
            try await payee.post("claims/\(id)/confirmation", [:])
        }
    }

    /// The officer asks why a claim cites no visit. The question waits for the hospital.
    private func question(_ id: String, by officer: DemoUser) async throws {
        let text = "The claim cites no visit. Who ordered the scan, and where was it done?"
        try await layout.client(officer).submit(form: "/claims/\(id)/ask", ["text": text])
    }

    private func status(of claim: String, at client: DemoClient) async throws -> String? {
        try await client.get("/api/v1/claims/\(claim)")?["status"]?.string
    }

    private func wait(
        for claim: String, at client: DemoClient, until isDone: (String) -> Bool
    ) async throws {
        try await waitUntil("the insurer has not answered", log: layout.log(.hospital)) {
            try await status(of: claim, at: client).map(isDone) ?? false
        }
    }
}

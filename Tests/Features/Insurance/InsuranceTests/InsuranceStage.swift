import FHIR
import FHIRAPI
import Foundation
import LedgerCore
import LedgerRuntime
import Testing

@testable import NodeTestSupport

/// A hospital with a patient and a visit, and two insurers, each with an officer and a plan.
struct InsuranceStage: Sendable {
    let network: TestNetwork
    let clerk, patient: TestPerson
    /// Of Meridian and of Northstar.
    let officers: [TestPerson]

    var hospital: TestMember { network[0] }
    var officer: TestPerson { officers[0] }

    static let nationalID = #",{"system":"urn:example:national","value":"7001"}"#
    static let demographics =
        #","name":[{"given":["Ada"],"family":"Reed"}],"birthDate":"1970-03-04""#
    static let plan = """
        {"id":"silver","name":"Silver","currency":"USD","deductible":"100.00",\
        "annualLimit":"1000.00","copayment":{"percent":20},"services":[\
        {"code":"MRI","priorAuthorisation":true},{"code":"SPA","coverage":"excluded"}]}
        """

    static func with(
        _ names: [String] = ["City Hospital", "Meridian", "Northstar"],
        configure: (inout NodeConfiguration) -> Void = { _ in },
        _ body: (InsuranceStage) async throws -> Void
    ) async throws {
        try await TestNetwork.with(names, configure: configure) { network in
            var officers = [TestPerson]()
            for insurer in network.members.dropFirst() {
                let officer = try await insurer.enrol(.insurerOfficer)
                try await officer.step("/api/v1/insurance-plans", plan)
                officers.append(officer)
            }
            let patient = try await network[0].enrolPatient(
                "41", demographics, identifiers: nationalID)
            try await network[0].put("Encounter", "visit", visit(of: "41"))
            let clerk = try await network[0].enrol(.registrationClerk)
            try await network.agree()
            try await body(
                InsuranceStage(network: network, clerk: clerk, patient: patient, officers: officers)
            )
        }
    }

    static func visit(of patient: String) -> String {
        #","status":"in-progress","class":{"code":"AMB"},"period":{"start":"2020-01-01"},"#
            + #""subject":{"reference":"Patient/\#(patient)"}"#
    }

    /// Requests a policy and has both parties sign it; gives its id.
    @discardableResult
    func insure(at insurer: Int = 0, plan: String = "silver") async throws -> String {
        try await insure("41", as: patient, at: insurer, plan: plan, from: "2020-01-01", to: nil)
    }

    /// The same for any patient and period.
    @discardableResult
    func insure(
        _ patientID: String, as patient: TestPerson, at insurer: Int, plan: String,
        from start: String, to end: String?
    ) async throws -> String {
        let until = end.map { #","end":"\#($0)""# } ?? ""
        let policy = try await clerk.step(
            "/api/v1/policies",
            #"{"patient":"Patient/\#(patientID)","insurer":"\#(officers[insurer].member.name)","#
                + #""plan":"\#(plan)","start":"\#(start)"\#(until)}"#)
        let id = try #require(policy.at("id"))
        try await officers[insurer].step("/api/v1/policies/\(id)/issue")
        try await patient.stamp("claims", try #require(Hex.decode(policy.at("signCommand") ?? "")))
        try await network.agree()
        return id
    }

    /// - Parameter more: further elements, each after a comma.
    static func line(
        _ code: String, _ price: String, on day: String = "2025-03-01", _ more: String = ""
    ) -> String {
        #""productOrService":{"coding":[{"code":"\#(code)"}]},"servicedDate":"\#(day)","#
            + #""net":{"value":\#(price),"currency":"USD"}\#(more)"#
    }

    static func claim(
        _ lines: String..., to insurer: String = "Meridian", use: String = "claim",
        patient: String = "41", visit: String? = "visit", isSecondary: Bool = false,
        more: String = ""
    ) -> String {
        claim(
            lines: lines, to: insurer, use: use, patient: patient, visit: visit,
            isSecondary: isSecondary, more: more)
    }

    static func claim(
        lines: [String], to insurer: String = "Meridian", use: String = "claim",
        patient: String = "41", visit: String? = "visit", isSecondary: Bool = false,
        more: String = ""
    ) -> String {
        let cited = visit.map { #","encounter":[{"reference":"Encounter/\#($0)"}]"# } ?? ""
        let items = lines.enumerated().map { #"{"sequence":\#($0 + 1),\#($1)\#(cited)}"# }
        let first = isSecondary ? #"{"sequence":1,"focal":false,"coverage":{"display":"A"}},"# : ""
        return """
            {"resourceType":"Claim","status":"active","type":{"text":"professional"},\
            "use":"\(use)","patient":{"reference":"Patient/\(patient)"},"created":"2025-06-01",\
            "insurer":{"display":"\(insurer)"},"provider":{"display":"Ward 3"},\
            "priority":{"text":"normal"},"insurance":[\(first){"sequence":2,"focal":true,\
            "coverage":{"display":"Policy"}}],"item":[\(items.joined(separator: ","))]\(more)}
            """
    }

    func submit(_ claim: String, headers: [String: String] = [:]) async throws -> ClaimAnswer {
        try await clerk.submit(claim, headers: headers)
    }
}

/// A valid ClaimResponse.
struct ClaimAnswer: Sendable {
    let json: JSONView

    init(_ json: JSONView) {
        self.json = json
        #expect(ResourceValidator().validate(json, expectedType: "ClaimResponse").isEmpty)
    }

    var id: String { json.at("id") ?? "" }
    var path: String { "/api/v1/claims/\(id)" }
    /// The decision, then the reasons.
    var codes: [String] { json.items("adjudication").compactMap { $0.at("reason.coding.code") } }
    var disposition: String { json.at("disposition") ?? "" }
    /// Whether it waits for the patient's consent.
    var isHeld: Bool { codes.isEmpty && disposition.contains("until the patient consents") }
    var benefit: String? { total("benefit") }

    func total(_ category: String) -> String? {
        json.items("total").first { $0.at("category.coding.code") == category }?.at("amount.value")
    }
}

extension TestPerson {
    /// Posts what must be accepted.
    @discardableResult
    func step(
        _ path: String, _ json: String = "{}", headers: [String: String] = [:],
        at place: SourceLocation = #_sourceLocation
    ) async throws -> JSONView {
        let reply = try await post(path, json: json, headers: headers)
        try #require(reply.status == 200, "\(path): \(reply.text)", sourceLocation: place)
        return try reply.json
    }

    func submit(_ claim: String, headers: [String: String] = [:]) async throws -> ClaimAnswer {
        ClaimAnswer(try await step("/fhir/Claim/$submit", claim, headers: headers))
    }

    /// The status with which a step is answered.
    func status(_ path: String, _ json: String = "{}") async throws -> Int {
        try await post(path, json: json).status
    }
}

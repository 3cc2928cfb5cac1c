import FHIR
import FeatureKit
import LedgerCore
import LedgerRuntime
import NodeSupport
import Testing

@testable import Insurance
@testable import InsuranceContract
@testable import NodeTestSupport

/// One patient's policy on running nodes, with the money that has changed hands for it.
struct PolicyRun {
    /// Each round approves one claim, and a few claims cannot reopen each other so often.
    private static let roundsMax = 30

    private let stage: InsuranceStage
    private let patient: String
    /// Oldest first, without requests for authorisation.
    private var claims: [ClaimAnswer] = []
    private var withdrawn: Set<String> = []
    /// Payments less refunds, in cents.
    private(set) var cash = 0

    /// Registers a patient with a visit, and insures her.
    init(_ stage: InsuranceStage, patient: String, plan: String, from start: String, to end: String)
        async throws
    {
        self.stage = stage
        self.patient = patient
        let person = try await stage.hospital.enrolPatient(
            patient, #","name":[{"family":"Reed \#(patient)"}],"birthDate":"1970-03-04""#,
            identifiers: #",{"system":"urn:example:national","value":"\#(patient)"}"#)
        try await stage.hospital.put("Encounter", patient, InsuranceStage.visit(of: patient))
        let id = try JSONDocument(parsing: plan).root.at("id") ?? ""
        try await stage.officer.step("/api/v1/insurance-plans", plan)
        try await stage.network.agree()
        try await stage.insure(patient, as: person, at: 0, plan: id, from: start, to: end)
    }

    /// The cents of a decimal with two places.
    static func cents(_ text: String?) throws -> Int {
        let digits: String = text?.replacing(".", with: "") ?? ""
        return try #require(Int(digits))
    }

    func authorise(_ item: String) async throws {
        let request = try await stage.submit(
            InsuranceStage.claim(
                lines: [item], use: "preauthorization", patient: patient, visit: patient))
        try await stage.officer.step(request.path + "/decision")
    }

    @discardableResult
    mutating func submit(_ items: [String], correcting wrong: ClaimAnswer? = nil) async throws
        -> ClaimAnswer
    {
        let related = wrong.map { #","related":[{"claim":{"reference":"Claim/\#($0.id)"}}]"# }
        let answer = try await stage.submit(
            InsuranceStage.claim(
                lines: items, patient: patient, visit: patient, more: related ?? ""))
        claims.append(answer)
        if let wrong { try await awaitReversal(of: wrong) }
        return answer
    }

    mutating func cancel(_ claim: ClaimAnswer) async throws {
        try await stage.clerk.step(claim.path + "/cancellation")
        try await awaitReversal(of: claim)
    }

    /// Sets the Claim to `entered-in-error` through FHIR.
    mutating func void(_ claim: ClaimAnswer) async throws {
        let path = "/fhir/Claim/\(claim.id)"
        let stored = try await stage.clerk.get(path).text
        let voided = stored.replacing(#""status":"active""#, with: #""status":"entered-in-error""#)
        let reply = try await stage.clerk.put(path, json: voided)
        try #require(reply.status == 200, "\(reply.text)")
        try await awaitReversal(of: claim)
    }

    private mutating func awaitReversal(of claim: ClaimAnswer) async throws {
        withdrawn.insert(claim.id)
        let insurer = stage.network[1].node
        try await stage.network.eventually("the insurer books the reversal") {
            let (id, entry) = try insurer.insurance.ledger.entry(claim.id, isPolicy: false)
            guard entry.status == .cancelled else { return false }
            return try insurer.engine.state.overlay.openReversal(of: id) == nil
        }
        try await stage.network.agree()
    }

    /// Each claim, as the officer sees it.
    func documents() async throws -> [JSONView] {
        var documents: [JSONView] = []
        for claim in claims { documents.append(try await stage.officer.get(claim.path).json) }
        return documents
    }

    /// Approves what the rules propose, oldest first, until no claim waits.
    func clearQueue() async throws {
        for _ in 0..<Self.roundsMax {
            let waiting = try await documents().first { $0.at("status") == "pending" }
            guard let id = waiting?.at("id") else { return }
            try await stage.officer.step("/api/v1/claims/\(id)/decision")
        }
        throw TwoNodes.Late(what: "the queue is empty")
    }

    /// Pays or refunds whatever is due.
    mutating func settle() async throws {
        for (claim, document) in zip(claims, try await documents()) {
            let due = try Self.cents(document.at("due"))
            if due > 0 {
                try await stage.officer.step(claim.path + "/payment")
                try await stage.network.agree()
                try await stage.clerk.step(claim.path + "/confirmation")
                try await stage.network.agree()
            } else if due < 0 {
                let reference = "Refund \(document.items("history").count)"
                try await stage.officer.step(
                    claim.path + "/refund", #"{"reference":"\#(reference)"}"#)
            }
            cash += due
        }
    }

    /// What an eligibility check says is used in a day's year; the day must be covered.
    func used(on day: String) async throws -> AccountModel.Shares {
        let answer = try await stage.clerk.step(
            "/fhir/CoverageEligibilityRequest/$submit",
            """
            {"resourceType":"CoverageEligibilityRequest","servicedDate":"\(day)",\
            "patient":{"reference":"Patient/\(patient)"},"insurer":{"display":"Meridian"}}
            """)
        let balances = answer.items("insurance").first?.items("item").first?.items("benefit") ?? []
        func amount(_ type: String) throws -> Int {
            let balance = balances.first { $0.at("type.coding.code") == type }
            return try Self.cents(balance?.at("usedMoney.value") ?? "0")
        }
        return try AccountModel.Shares(benefit: amount("benefit"), deductible: amount("deductible"))
    }

    /// The ledger, both members' consoles and FHIR say the same of each claim.
    func requireAgreement() async throws {
        try await stage.network.agree()
        for (claim, document) in zip(claims, try await documents()) {
            let isWithdrawn = withdrawn.contains(claim.id)
            let ledger = stage.hospital.node.insurance.ledger
            let status = ClaimStatus(try ledger.entry(claim.id, isPolicy: false).1)
            try #require(document.at("status") == status.rawValue)
            try #require((status == .cancelled) == isWithdrawn)
            try await stage.network.eventually("the provider shows the insurer's amounts") {
                let own = try await stage.clerk.get(claim.path).json
                return ["status", "benefit", "paid", "due"].allSatisfy {
                    own.at($0) == document.at($0)
                }
            }
            for type in ["Claim", "ClaimResponse", "ExplanationOfBenefit"] {
                try await stage.network.eventually("the \(type) follows the ledger") {
                    let path = "/fhir/\(type)/\(claim.id)"
                    let stored = try await stage.hospital.administrator.get(path).json
                    let ends = isWithdrawn ? ["cancelled", "entered-in-error"] : ["active"]
                    return ends.contains(stored.at("status") ?? "")
                }
            }
        }
    }
}

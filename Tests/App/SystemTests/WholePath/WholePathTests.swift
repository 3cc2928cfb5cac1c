import Foundation
import LedgerCore
import TestSupport
import Testing

/// Prescriptions, packs and claims together, on the members of `cairn demo` as processes.
@Suite("From the factory to the payment", .serialized, OnFullDemo())
struct WholePathTests {
    private static let gtin = "09521234543213"
    private static let drug =
        #"{"coding":[{"system":"http://www.whocc.no/atc","code":"A02BC01"}],"text":"Omeprazole"}"#

    private var demo: FullDemo { get throws { try FullDemo.current } }

    @Test func onlyItsPartiesSeeTheSettledRebate() async throws {
        let path = "/programs/rebate?channel=trade"
        for label in ["pharmacist", "supply-chain-officer"] {
            let page = try await demo.client(label).get(path).text
            #expect(page.contains("q1/rebate-cents</code></td><td><code>496791<"), "\(label)")
        }
        #expect(try await demo.client("hospital-pharmacist").get(path).status == 404)
    }

    @Test(.soak) func aKilledMemberLosesAndDoublesNothing() async throws {
        let (sold, kept) = try await supply()
        let dispense = try await prescribeAndDispense(sold)
        try await claimAndPay(dispense)
        var notices: [(label: String, kind: String, before: Int)] = []
        for (label, kind) in [
            ("pharmacist", "dispense-recalled"), ("patient", "medicine-recalled"),
        ] {
            let inbox = try await demo.client(label).get("/api/v1/inbox").object
            notices.append((label, kind, Self.count(kind, in: inbox)))
        }
        try await step(
            "recall", as: "supply-chain-officer", "/api/v1/packs/recall",
            #"{"gtin":"\#(Self.gtin)","lot":"PATH1","reason":"Wrong leaflet"}"#)
        try await expect("pharmacist", "/api/v1/packs/verify", #"{"code":"\#(kept)"}"#) {
            $0["result"] as? String == "recalled"
        }
        for (label, kind, before) in notices {
            try await expect(label, "/api/v1/inbox") { Self.count(kind, in: $0) == before + 1 }
        }
        let refused = try await post(
            as: "pharmacist", "/api/v1/packs/dispense", #"{"codes":["\#(kept)"]}"#)
        #expect(refused.status == 409 && refused.text.contains("recalled"), "\(refused)")
    }

    /// Packs of the demo's private lot go to main, while one of the channel's members is killed.
    @Test(.soak) func aPackLeavesThePrivateChannelOnceDespiteAKill() async throws {
        let demo = try demo
        var moved = 0
        for await seeded in Soak.cases(usual: 1, long: 20, pinned: 1, seconds: 100) {
            var random = seeded.random
            let hash = Digest.sha256(Array("AT2050\(1_001 + moved)".utf8))
            let code = "(01)09528731000010(10)AT2050(21)" + "\(hash)".prefix(12).uppercased()
            let verify = "/api/v1/packs/verify"
            let scan = #"{"code":"\#(code)"}"#
            try await expect("hospital-pharmacist", verify, scan) {
                $0["result"] as? String == "in-channel"
            }
            @Sendable func move() async throws -> Bool {
                try await post(
                    as: "pharmacist", "/api/v1/packs/move?channel=trade",
                    #"{"codes":["\#(code)"],"to":"main"}"#, key: String(code.suffix(10))
                ).status == 200
            }
            _ = try await demo.client("pharmacist")
            async let interrupted = try? move()
            try await Task.sleep(for: .milliseconds(Int.random(in: 0..<300, using: &random)))
            try await demo.restart(
                memberOf: Bool.random(using: &random) ? "pharmacist" : "supply-chain-officer")
            _ = await interrupted
            try await Network.eventually("the move succeeds") { (try await move(), "\(seeded)") }
            moved += 1
            try await expect("hospital-pharmacist", verify, scan) {
                $0["result"] as? String == "genuine"
            }
            for (channel, count) in [("main", moved), ("trade", 120 - moved)] {
                try await expect("pharmacist", "/api/v1/packs/stock?channel=\(channel)") { stock in
                    let lot = Self.list(stock, "lots").first { $0["lot"] as? String == "AT2050" }
                    return lot?["available"] as? Int == count
                }
            }
        }
    }

    /// Commissions two packs and hands them over to the pharmacy.
    private func supply() async throws -> (String, String) {
        let maker = "supply-chain-officer"
        try await step(
            "register", as: maker, "/api/v1/packs/products",
            #"{"gtin":"\#(Self.gtin)","name":"Omeprazole 20 mg"}"#)
        let made = try await step(
            "commission", as: maker, "/api/v1/packs/commission",
            #"{"gtin":"\#(Self.gtin)","lot":"PATH1","expiry":"2099-12-31","count":2}"#)
        let codes = try #require(made["codes"] as? [String])
        let shipped = try await step(
            "ship", as: maker, "/api/v1/packs/ship",
            #"{"codes":\#(codes),"to":"Linden Pharmacy"}"#)
        let shipment = try #require(shipped["shipment"] as? String)
        try await expect("pharmacist", "/api/v1/packs/shipments") { "\($0)".contains(shipment) }
        try await step(
            "receive", as: "pharmacist", "/api/v1/packs/receive", #"{"shipment":"\#(shipment)"}"#)
        for (label, available) in [(maker, 0), ("pharmacist", 2)] {
            try await expect(label, "/api/v1/packs/stock") { stock in
                let lots = Self.list(stock, "lots").filter { $0["lot"] as? String == "PATH1" }
                return lots.compactMap { $0["available"] as? Int }.reduce(0, +) == available
            }
        }
        for (label, steps) in [
            (maker, ["commissioning", "shipping"]), ("pharmacist", ["receiving"]),
        ] {
            let events = try await demo.client(label).get(
                "/epcis/events?MATCH_anyEPC=urn:epc:idpat:sgtin:9521234.054321.*")
            for step in steps {
                #expect(events.text.ranges(of: "\"\(step)\"").count == 1, "\(step): \(events)")
            }
        }
        return (codes[0], codes[1])
    }

    /// Returns the reference of the pharmacy's MedicationDispense.
    private func prescribeAndDispense(_ pack: String) async throws -> String {
        let patient = try #require(try demo.person("patient").patient)
        let written = try await step(
            "prescribe", as: "doctor", "/fhir/MedicationRequest",
            """
            {"resourceType":"MedicationRequest","status":"active","intent":"order",
             "medicationCodeableConcept":\(Self.drug),"subject":{"reference":"Patient/\(patient)"},
             "dispenseRequest":{"quantity":{"value":60,"unit":"capsule"}}}
            """)
        let prescription = #"{"prescription":"MedicationRequest/\#(written["id"] ?? "")"}"#
        let issued = try await post(as: "patient", "/api/v1/prescriptions/token", prescription)
        let token = try #require(issued.object["token"] as? String, "\(issued)")
        let filled = try await step(
            "dispense", as: "pharmacist", "/api/v1/prescriptions/dispense",
            #"{"token":"\#(token)","quantity":28,"pack":"\#(pack)"}"#)
        try await expect("doctor", "/api/v1/prescriptions/status", prescription) {
            $0["remaining"] as? Int == 32
        }
        for label in ["pharmacist", "doctor", "patient"] {
            try await expect(label, "/fhir/MedicationDispense?code=A02BC01") {
                $0["total"] as? Int == 1
            }
        }
        #expect(
            try await demo.client("doctor").count(
                "MedicationRequest?code=A02BC01&patient=\(patient)") == 1)
        return try #require(filled["dispense"] as? String)
    }

    /// The pharmacy bills the patient's policy, which pays nine tenths.
    private func claimAndPay(_ dispense: String) async throws {
        let officer = "insurer-officer"
        let policies = try await demo.client(officer).get("/api/v1/policies").object
        let policy = try #require(Self.list(policies, "policies").first?["id"] as? String)
        let earlier = Self.list(
            try await demo.client(officer).get("/api/v1/claims").object, "claims"
        )
        .compactMap { $0["id"] as? String }
        let today = Date().ISO8601Format().prefix(10)
        let response = try await step(
            "claim", as: "pharmacist", killing: officer, "/fhir/Claim/$submit",
            """
            {"resourceType":"Claim","status":"active","use":"claim","created":"\(today)",
             "type":{"coding":[{"code":"pharmacy",
               "system":"http://terminology.hl7.org/CodeSystem/claim-type"}]},
             "patient":{"identifier":{"value":"\(policy)"},"display":"Maren Castellanos"},
             "provider":{"display":"Linden Pharmacy"},"insurer":{"display":"Meridian Health"},
             "priority":{"text":"normal"},
             "insurance":[{"sequence":1,"focal":true,
               "coverage":{"identifier":{"system":"urn:cairn:policy","value":"\(policy)"}}}],
             "supportingInfo":[{"sequence":1,"category":{"text":"dispense"},
               "valueReference":{"reference":"\(dispense)"}}],
             "item":[{"sequence":1,"productOrService":\(Self.drug),"servicedDate":"\(today)",
               "quantity":{"value":28},"net":{"value":18.50,"currency":"USD"}}]}
            """)
        let claim = "/api/v1/claims/\(response["id"] ?? "")"
        try await expect(officer, claim) { $0["status"] as? String == "approved" }
        try await step("pay", as: officer, claim + "/payment", #"{"reference":"T-1"}"#)
        try await expect("pharmacist", claim) { $0["status"] as? String == "paid" }
        try await step("confirm", as: "pharmacist", claim + "/confirmation", "{}")
        for label in [officer, "pharmacist"] {
            try await expect(label, "/api/v1/claims") { answer in
                let claims = Self.list(answer, "claims")
                    .filter { $0["provider"] as? String == "Linden Pharmacy" }
                    .filter { !earlier.contains($0["id"] as? String ?? "") }
                return claims.map { "\($0["status"] ?? "") \($0["paid"] ?? "")" } == [
                    "settled 16.65"
                ]
            }
        }
    }

    /// Sends a request until it succeeds. Where the step is one to interrupt, a member first dies
    /// while it stores the step's first record, and is started again.
    ///
    /// - Parameter victim: A person of the member that dies; the sender by default.
    @discardableResult
    private func step(
        _ name: String, as label: String, killing victim: String? = nil, _ path: String,
        _ body: String
    ) async throws -> [String: Any] {
        if Soak.isOn || ["dispense", "claim"].contains(name) {
            let victim = victim ?? label
            let node = try await demo.restart(memberOf: victim, crashingAt: "after-vault")
            try await Network.eventually("\(name) is interrupted") {
                let answer = try? await post(as: label, path, body, key: name)
                return (!node.isRunning, "\(answer?.description ?? "no answer")")
            }
            #expect(try await node.ended().exit == 128 + SIGKILL)
            try await demo.restart(memberOf: victim)
        }
        var result: [String: Any] = [:]
        try await Network.eventually("\(name) succeeds") {
            let answer = try await post(as: label, path, body, key: name)
            result = answer.object
            return (answer.status < 300, "\(answer)")
        }
        return result
    }

    private func post(
        as label: String, _ path: String, _ body: String, key: String = UUID().uuidString
    ) async throws -> HTTPAnswer {
        try await demo.client(label).send(
            "POST", path, Data(body.utf8),
            type: path.hasPrefix("/fhir") ? "application/fhir+json" : "application/json",
            headers: ["Idempotency-Key": "path-\(key)"])
    }

    /// Asks, by GET or with a body by POST, until the answer is as expected.
    func expect(
        _ label: String, _ path: String, _ body: String? = nil, _ holds: ([String: Any]) -> Bool
    ) async throws {
        try await Network.eventually("\(path) for \(label)") {
            let answer =
                if let body { try await post(as: label, path, body) } else {
                    try await demo.client(label).get(path)
                }
            return (answer.status == 200 && holds(answer.object), "\(answer)")
        }
    }

    private static func count(_ kind: String, in inbox: [String: Any]) -> Int {
        list(inbox, "notices").count { $0["kind"] as? String == kind }
    }

    static func list(_ object: [String: Any], _ name: String) -> [[String: Any]] {
        object[name] as? [[String: Any]] ?? []
    }
}

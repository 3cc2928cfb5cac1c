import BridgesContract
import ChannelsContract
import Contracts
import FHIR
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
@testable import ChannelTestSupport
@testable import NodeTestSupport
import TestSupport
import Testing

/// Ada of Northside, insured by Meridian, takes her prescriptions to Olivo.
@Suite(.features) struct CrossBorderTests {
    @Test func aPrescriptionIsDispensedAbroadOnceAndBilled() async throws {
        try await TestNetwork.bridged(["Meridian", "Northside"], ["Olivo"]) { home, abroad in
            let trip = try await Trip(home, abroad)
            try await trip.refusing()
            let dispense = try await trip.dispensing()
            try await trip.claiming(dispense)
            try await trip.undoingInTheConsole()
            try await trip.releasing(pack: trip.recalling())
            try await trip.recallingAtHomeAndWithoutABridge()
            try await trip.objectingAndErasing(dispense)
        }
    }

    @Test(.enabled(if: Soak.isOn)) func moreLocksThanOneProofHoldsAllTimeOut() async throws {
        try await TestNetwork.bridged(["Meridian", "Northside"], ["Olivo"]) { home, abroad in
            let trip = try await Trip(home, abroad)
            try await trip.misdirectRelay()
            // Weak enough that all of them together pass the dose check.
            let product = "Amoxicillin 50 mg capsule"
            var tokens = [String]()
            for number in 0...WireBridgeProof.batchMax {
                tokens.append(try await trip.prescribe("late-\(number)", product))
                try await trip.dispense(tokens[number], "30", ["wait": 1, "product": product])
                    .has(409, "did not arrive")
            }
            for network in [home, abroad] { try await network.pass(days: 1) }
            for token in tokens { try await trip.dispenseAtHome(token, 1).has(409) }
            try await home.bridge(to: abroad, named: "abroad")
            try await home.relayed()
            try await home.agree()
            for token in tokens { try await trip.dispenseAtHome(token, 30).has(201) }
        }
    }
}

struct Trip {
    let home, abroad: TestNetwork
    let ada, doctor, local, officer, foreign: TestPerson

    static let medicine = "Amoxicillin 500 mg capsule"
    let dispenses = "/api/v1/cross-border/dispenses"
    let gtin = "09521234543213"

    init(_ home: TestNetwork, _ abroad: TestNetwork) async throws {
        self.home = home
        self.abroad = abroad
        ada = try await home[1].enrolPatient(
            "ada", #","name":[{"text":"Ada Quill"}],"birthDate":"1980-05-17""#)
        doctor = try await home[1].enrol(.practitioner, name: "Okafor")
        local = try await home[1].enrol(.pharmacist)
        officer = try await home[0].enrol(.insurerOfficer)
        foreign = try await abroad[0].enrol(.pharmacist, name: "Roig")
        try await home.agree()
    }

    func prescribe(_ id: String, _ medicine: String = medicine, more: String = "") async throws
        -> String
    {
        try await doctor.put(
            "/fhir/MedicationRequest/\(id)",
            json: """
                {"resourceType":"MedicationRequest","id":"\(id)","status":"active","intent":"order",
                "subject":{"reference":"Patient/ada"},"reasonCode":[{"text":"Otitis"}],
                "medicationCodeableConcept":{"text":"\(medicine)"},
                "dispenseRequest":{"quantity":{"value":30,"unit":"capsules"}\(more)}}
                """
        ).has(201)
        let reply = try await doctor.ask("/api/v1/prescriptions/token", ["prescription": id])
        return try required(reply.has(200).json.at("token"))
    }

    func lookup(_ token: String) async throws -> TestReply {
        try await foreign.ask("/api/v1/cross-border/lookup", ["token": token])
    }

    func dispense(
        _ token: String, _ quantity: String, _ more: [String: Any] = [:], key: String? = nil
    ) async throws -> TestReply {
        let body: [String: Any] = ["token": token, "quantity": quantity, "product": Self.medicine]
        return try await foreign.ask(dispenses, body.merging(more) { $1 }, key: key)
    }

    func dispenseAtHome(_ token: String, _ quantity: Int) async throws -> TestReply {
        try await local.ask(
            "/api/v1/prescriptions/dispense", ["token": token, "quantity": quantity])
    }

    func refusing() async throws {
        let token = try await prescribe("refused")
        try await lookup(token.dropLast() + (token.last == "0" ? "1" : "0")).has(404)
        try await dispense(token, "1", ["product": "Amoxicillin"]).has(400, "strength")
        try await dispense(token, "31").has(409, "too much")
        try await dispense(token, "1", ["product": "Amoxicillin 250 mg capsule"]).has(
            409, "strength")
        try await dispense(token, "1", ["product": "Ibuprofen", "substitution": "No stock"])
            .has(409, "another ingredient")
        try await doctor.ask("/api/v1/prescriptions/cancel", ["token": token]).has(200)
        try await dispense(token, "1").has(409, "cancelled")
        let old = try await prescribe("old", more: #","validityPeriod":{"end":"2020-01-01"}"#)
        try await dispense(old, "1").has(409, "expired")
        let opioid = try await prescribe("opioid", "OxyContin 10 mg")
        try await dispense(opioid, "1", ["product": "Oxycodone 10 mg"]).has(409, "controlled")
        #expect(try await foreign.get(dispenses).json.items("dispenses").isEmpty)
    }

    /// Returns the path of a dispense.
    func dispensing() async throws -> String {
        let token = try await prescribe("repeat", more: #","numberOfRepeatsAllowed":1"#)
        let shown = try await lookup(token)
        shown.has(200, "Ada Quill", "Northside@home", "unverified", "not shared with you")
        #expect(!shown.shows("Otitis") && !shown.shows("\(doctor.id)"))
        try await ada.get("/fhir/AuditEvent?patient=ada&_count=100").has(
            200, "Olivo@abroad", "Roig")

        let id = try await required(
            dispense(token, "20", key: "a").has(200, "dispensed", "no recall can reach").json.at(
                "id"))
        try await dispense(token, "20", key: "a").has(200, id, #""replay":true"#)
        try await dispense(token, "10", key: "a").has(422)
        try await ada.wait("/fhir/MedicationDispense/abroad-\(id)", for: "completed", "Roig")
        try await doctor.get("/prescriptions/repeat").has(200, "Olivo@abroad", "20 of 60")

        try await dispenseAtHome(token, 10).has(201)
        async let there = dispense(token, "30").status
        async let here = dispenseAtHome(token, 30).status
        let statuses = try await [there, here]
        #expect(statuses == [200, 409] || statuses == [409, 201])
        try await home.relayed()
        try await dispense(token, "1").has(409, "fully dispensed")

        let halves = try required(Hex.decode(token.dropFirst(3).lowercased()))
        let secrets = [Array(halves.suffix(16)), Array("Amoxi".utf8), Array("Quill".utf8)]
        let ids = [Array(halves.prefix(16)), ada.id.bytes, doctor.id.bytes]
        for (member, absent) in [
            (home[0], secrets + [foreign.id.bytes]), (abroad[0], secrets + ids),
        ] {
            var state = Data()
            try member.node.engine.state.entries(prefix: []) { state += $0 + $1 }
            #expect(absent.allSatisfy { state.range(of: Data($0)) == nil })
        }
        return "\(dispenses)/\(id)"
    }

    func claiming(_ path: String) async throws {
        func claim(_ amount: String, _ currency: String = "EUR") async throws -> TestReply {
            try await foreign.ask(path + "/claim", ["amount": amount, "currency": currency])
        }
        try await claim("10").has(422, "which insurer")
        try await officer.ask(
            "/api/v1/insurance-plans",
            ["id": "silver", "name": "Silver", "currency": "EUR", "copayment": ["percent": 20]]
        ).has(200)
        let policy = try await doctor.ask(
            "/api/v1/policies",
            [
                "patient": "Patient/ada", "insurer": "Meridian", "plan": "silver",
                "start": "2020-01-01",
            ]
        ).has(200)
        try await officer.ask("/api/v1/policies/\(required(policy.json.at("id")))/issue").has(200)
        try await ada.stamp("claims", required(policy.json.at("signCommand").flatMap(Hex.decode)))
        try await home.agree()

        func billingReads() async throws -> [String] {
            try await ada.get("/fhir/AuditEvent?patient=ada&_count=500").json.items("entry")
                .map { String(decoding: JSONObject(["entry": $0]).bytes, as: UTF8.self) }
                .filter { $0.contains("HPAYMT") }
        }
        let before = try await billingReads()
        try await claim("10", "GBP").has(422, "pays in EUR")
        try await claim("1.005").has(422)
        for amount in ["100", "10", "10.00"] { try await claim(amount).has(200) }
        try await foreign.wait(path, for: "approved", "8.00 EUR", "2.00 EUR")
        let reads = try await billingReads().filter { !before.contains($0) }
        #expect(reads.contains { $0.contains("Roig") })
        #expect(reads.filter { $0.contains("\(doctor.id)") } == [])
        #expect(try await doctor.find("Claim?patient=ada").count == 2)
        let approved = try await officer.get("/api/v1/claims?status=approved")
            .has(200, "Olivo@abroad").json.items("claims")
        try #require(approved.count == 1)
        try await officer.ask("/api/v1/claims/\(required(approved[0].at("id")))/payment").has(200)
        try await foreign.wait(path, for: "paid")
        try await foreign.send("POST", path + "/undo").has(409, "paid for")
        try await claim("11").has(409, "paid")
        try await foreign.send("POST", path + "/confirm").has(200, "settled")
    }

    func undoingInTheConsole() async throws {
        let token = try await prescribe("console", "Ibuprofen 400 mg capsule")
        try await home[1].put(
            "AllergyIntolerance", "late",
            #","patient":{"reference":"Patient/ada"},"clinicalStatus":{"coding":[{"code":"active","#
                + #""system":"http://terminology.hl7.org/CodeSystem/allergyintolerance-clinical"}"#
                + #"]},"code":{"text":"Ibuprofen"}"#)
        try await foreign.get("/cross-border").has(200, "Northside@home")
        var form = ["token": token, "bridge": "home"]
        try await foreign.post("/cross-border", form: form).has(200, "Ada Quill", "Not verified")
        form.merge(["step": "dispense", "quantity": "30", "product": "Ibuprofen 200 mg"]) { $1 }
        try await foreign.post("/cross-border", form: form).has(422, "Reason for the substitution")
        form.merge(["named": "Ibuprofen 200 mg", "substitution": "No stock"]) { $1 }
        try await foreign.post("/cross-border", form: form).has(422, "Allergy")
        form["alerts"] = try await lookup(token).json.at("prescription.alerts")
        form["override"] = "The prescriber agrees"
        form["version"] = "0"
        let outdated = try await foreign.post("/cross-border", form: form)
        form["version"] = try outdated.has(422, "changed since you opened").value("version")
        form["dispensed"] = "1000"
        let second = try await foreign.post("/cross-border", form: form)
        form["dispensed"] = try second.has(422, "A dispense was made").value("dispensed")
        let page = try await foreign.save("/cross-border", form)
        let record = "/fhir/MedicationDispense/abroad-\(page.suffix(32))"
        try await ada.wait(record, for: "completed", "The prescriber agrees")
        try await doctor.get("/patients/ada").has(200, "dispensed instead of")
        try await foreign.save(page, ["amount": "5", "currency": "eur"])
        try await foreign.wait(page, for: "4.00 EUR")
        try await foreign.save(page, ["step": "undo"])
        try await ada.wait(record, for: "entered-in-error")
        try await foreign.wait(page, for: "undone", "cancelled")
        try await foreign.post(page, form: ["amount": "5", "currency": "EUR"]).has(409)
        #expect(try await lookup(token).json.at("prescription.remaining") == "30")
    }

    /// Home has a wrong address for the other network: calls arrive, and the lock cannot leave.
    func misdirectRelay() async throws {
        try await abroad.relayed()
        var terms = WireBridgeTerms()
        terms.name = "abroad"
        terms.network = abroad.id.bytes.field
        terms.validators = try abroad[0].node.engine.state.overlay.validators()
        terms.urls = [home[0].url]
        try await home.vote(BridgeCommand.bytes(.add(terms)))
    }

    private func verdict(_ pack: String) async throws -> String? {
        try await foreign.ask("/api/v1/packs/verify", ["code": pack]).json.at("result")
    }

    private func commission(_ lot: String, in network: TestNetwork) async throws -> [String] {
        let maker = network[0].administrator
        try await maker.ask("/api/v1/packs/products", ["gtin": gtin, "name": Self.medicine]).has(
            200)
        return try await maker.ask(
            "/api/v1/packs/commission", ["gtin": gtin, "lot": lot, "expiry": "2099-01", "count": 2]
        ).has(200).json.strings("codes")
    }

    private func recall(_ lot: String, in network: TestNetwork) async throws {
        try await network[0].administrator
            .ask("/api/v1/packs/recall", ["gtin": gtin, "lot": lot, "reason": "Glass"]).has(200)
    }

    func recallingAtHomeAndWithoutABridge() async throws {
        let token = try await required(
            doctor.ask("/api/v1/prescriptions/token", ["prescription": "packed"]).json.at("token"))
        for lot in ["H1", "H2"] {
            try await dispense(token, "1", ["pack": commission(lot, in: abroad)[0]]).has(200)
            try await home.relayed()
        }
        _ = try await commission("H1", in: home)
        try await recall("H1", in: home)
        try await ada.wait("/prescriptions", for: "(lot H1) has been recalled")
        try await abroad.vote(BridgeCommand.remove("home"))
        try await recall("H2", in: abroad)
        try await ada.wait("/prescriptions", for: "(lot H2) has been recalled")
        try await abroad.bridge(to: home, named: "home")
        for network in [home, abroad] { try await network.untilBridges("it is open") { $0.isOpen } }
    }

    /// Returns a pack of another lot.
    func recalling() async throws -> String {
        let packs = try await commission("L7", in: abroad)
        let spare = try await commission("L8", in: abroad)[0]
        let token = try await prescribe("packed")
        func scan(_ pack: String) async throws -> TestReply {
            try await foreign.ask(dispenses, ["token": token, "quantity": "10", "pack": pack])
        }
        try await foreign.ask(dispenses, ["token": token, "quantity": "1"]).has(400, "scan the")
        try await scan("(01)\(gtin)(21)FAKE(10)L7").has(409, "unknown serial")
        let mistake = try await required(scan(packs[0]).has(200, Self.medicine).json.at("id"))
        try await scan(packs[0]).has(409, "already dispensed")
        try await foreign.send("POST", "\(dispenses)/\(mistake)/undo").has(200)
        #expect(try await verdict(packs[0]) == "genuine")
        try await home.relayed()
        let form = ["token": token, "bridge": "home", "step": "dispense", "quantity": "10"]
        let page = try await foreign.save("/cross-border", form.merging(["pack": packs[1]]) { $1 })
        try await ada.wait("/fhir/MedicationDispense/abroad-\(page.suffix(32))", for: "completed")
        #expect(try await !ada.get("/api/v1/inbox").shows("recalled"))

        // The recall outlasts an outage at home and a restart abroad.
        try await home.stop(home[1])
        try await recall("L7", in: abroad)
        try await foreign.get(page).has(200, "was recalled", "has not confirmed")
        try await abroad.restart(abroad[0])
        try await home.start(home[1])
        try await ada.wait("/prescriptions", for: "(lot L7) has been recalled", "your pharmacy")
        try await doctor.get("/prescriptions/packed").has(200, "Recalled")
        try await foreign.wait(page, for: "has recorded it")
        for (person, kind) in [
            (ada, "medicine-recalled"), (doctor, "dispense-recalled-abroad"),
            (foreign, "visitor-dispense-recalled"),
        ] {
            let inbox = try await person.page("/api/v1/inbox")
            #expect(inbox.ranges(of: #""\#(kind)""#).count == 1, "\(inbox)")
        }
        try await scan(packs[0]).has(409, "recalled")
        return spare
    }

    func releasing(pack: String) async throws {
        try await holding(pack: pack)
        let token = try await prescribe("stuck")
        try await misdirectRelay()
        try await dispense(token, "30", ["wait": 1, "pack": pack]).has(409, "did not arrive")
        try await dispenseAtHome(token, 1).has(409, "locked abroad")
        for person in [ada, doctor] {
            try await person.get("/prescriptions/stuck")
                .has(200, "Locked abroad", "Reserved for a pharmacy abroad", "Not confirmed")
        }
        try await home.bridge(to: abroad, named: "abroad")
        try await ada.wait("/fhir/MedicationDispense?prescription=stuck", for: "cancelled")
        try await dispenseAtHome(token, 30).has(201)
        #expect(try await verdict(pack) == "genuine")
    }

    func objectingAndErasing(_ path: String) async throws {
        let token = try await prescribe("objected")
        let prepared = try await ada.post(
            "/api/v1/consents",
            json: #"{"resourceType":"Consent","patient":{"reference":"Patient/ada"},"#
                + #""provision":{"type":"deny"}}"#)
        var command = WireBasisCommand()
        command.open = try Contracts.command(
            required(prepared.json.at("command").flatMap(Hex.decode)))
        try await ada.stamp("basis", Wire.encode(command))
        try await lookup(token).has(403, "objected")

        try await foreign.get(path).has(200, "Amoxicillin")
        try await home[1].erase(patient: "ada")
        try await lookup(token).has(404)
        let left = try await foreign.get(path)
        #expect(left.shows("dispensed", "erased") && !left.shows("Amoxicillin"))
    }
}

extension TestPerson {
    func ask(_ path: String, _ body: [String: Any] = [:], key: String? = nil)
        async throws -> TestReply
    {
        let json = String(decoding: try JSONSerialization.data(withJSONObject: body), as: UTF8.self)
        return try await post(path, json: json, headers: key.map { ["Idempotency-Key": $0] } ?? [:])
    }
}

extension TestReply {
    /// Expects a status and some words.
    @discardableResult
    func has(
        _ wanted: Int, _ parts: String..., at place: SourceLocation = #_sourceLocation
    ) -> TestReply {
        let isRight = status == wanted && parts.allSatisfy { text.contains($0) }
        #expect(isRight, "\(status) \(text.suffix(2_500))", sourceLocation: place)
        return self
    }
}

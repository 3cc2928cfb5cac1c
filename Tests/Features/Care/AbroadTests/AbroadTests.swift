@testable import Abroad
import BridgesContract
import CairnClient
import Contracts
import FHIR
import FHIROperations
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import Proofs
import RecordStore
import Testing

/// Ada of Northside visits Miramar. The steps share two networks.
@Suite struct AbroadTests {
    @Test func aPassCarriesAProvenSummaryUntilItEnds() async throws {
        try await TestNetwork.bridged(["Northside"], ["Miramar", "Olivo"]) { home, abroad in
            let trip = try await Trip(home, abroad)
            try await trip.refusing()
            try await trip.readingAndWithdrawing()
            try await trip.objecting()
            try await trip.expiring()
            try await trip.erasing()
        }
    }

    @Test(arguments: [
        (#""id":"1","status":"completed","patient":{"reference":"Patient/1"}"#, true),
        (#""status":"not-done","patient":{"reference":"Patient/1"}"#, false),
        (#""status":"completed""#, false),
        (#""status":"completed","lotNumber":"1","patient":{"reference":"Patient/1"}"#, false),
    ])
    func anEntryMustSayWhatItsProofShows(members: String, matches: Bool) throws {
        let original = #"{"status":"completed","patient":{"reference":"urn:uuid:1"}}"#
        let entry = try JSONDocument(parsing: Array("{\(members)}".utf8)).root
        #expect(try SummaryExtract.entry(entry, matches: Array(original.utf8)) == matches)
    }
}

private struct Trip {
    let home, abroad: TestNetwork
    let ada, ben, doctor: TestPerson
    let asthma, depression: Identifier
    let passes = "/api/v1/travel-passes"

    init(_ home: TestNetwork, _ abroad: TestNetwork) async throws {
        (self.home, self.abroad) = (home, abroad)
        ada = try await home[0].enrolPatient("ada", #","name":[{"text":"Ada Quill"}]"#)
        ben = try await home[0].enrolPatient("ben")
        doctor = try await abroad[0].enrol(.practitioner, name: "Ferrer")
        let subject = #","subject":{"reference":"Patient/ada"}"#
        asthma = try await home[0].put("Condition", "a", subject + #","code":{"text":"Asthma"}"#)
        depression = try await home[0].put(
            "Condition", "d",
            subject + #","code":{"text":"Depression"},"meta":{"security":[{"code":"PSY","#
                + #""system":"http://terminology.hl7.org/CodeSystem/v3-ActCode"}]}"#)
        try await home[0].put(
            "AllergyIntolerance", "none",
            #","patient":{"reference":"Patient/ada"},"clinicalStatus":{"coding":[{"code":"active","#
                + #""system":"http://terminology.hl7.org/CodeSystem/allergyintolerance-clinical"}"#
                + #"]},"code":{"coding":[{"system":"http://snomed.info/sct","code":"716186003"}]}"#)
    }

    func issue(
        by person: TestPerson, days: Int = 14, classes: [String] = [], id: Identifier? = nil
    ) async throws -> TestReply {
        let terms = PassTerms(
            nonce: Fresh.identifier(), provider: "Miramar@abroad", days: days, sensitivity: classes,
            patient: "ada")
        return try await person.send(
            "POST", "\(passes)/\(id ?? terms.id)", body: Array(JSONEncoder().encode(terms)))
    }

    /// Makes a pass, and has the doctor enter its code.
    func visit(days: Int = 14, classes: [String] = []) async throws
        -> (pass: String, code: String, page: String)
    {
        let reply = try await issue(by: ada.byOwnKey, days: days, classes: classes)
        try #require(reply.status == 200, "\(reply.text)")
        let code = try required(reply.json.at("code"))
        return try await (
            required(reply.json.at("id")), code, doctor.save("/visitors", ["code": code])
        )
    }

    func requireErased(_ pass: String, _ page: String, for person: TestPerson) async throws {
        #expect(try await doctor.get(page).status != 200)
        try await person.wait("\(passes)/\(pass)/receipt", for: "base64")
        #expect(try await abroad[0].node.services[VisitorService.self].visitors.all().isEmpty)
    }

    func refusing() async throws {
        #expect(try await issue(by: ada).status == 403)
        #expect(try await issue(by: ben.byOwnKey).status == 409)
        #expect(try await issue(by: ada.byOwnKey, days: 91).status == 422)
        #expect(try await issue(by: ada.byOwnKey, id: Fresh.identifier()).status == 422)
        // A valid proof, but of another record or from another network.
        let service = abroad[0].node.services[VisitorService.self]
        let sender = ForeignMember(network: home.id, id: home[0].id, name: "")
        let local = try await abroad[0].put("Patient", "local")
        for (member, proven, asked) in [(home[0], asthma, depression), (abroad[0], local, local)] {
            let proof = try await member.node.proofs.proof(of: proven, version: nil, opening: true)
            #expect(throws: NodeError.self) {
                try service.content(of: Data(proof), asked, from: sender)
            }
        }
    }

    func readingAndWithdrawing() async throws {
        let (pass, code, page) = try await visit()
        let other = try await abroad[1].enrol(.practitioner)
        #expect(try await other.post("/visitors", form: ["code": code]).status == 410)
        #expect(try await doctor.post("/visitors", form: ["code": code + "0"]).status == 410)
        let summary = try await doctor.get("/api/v1" + page)
        #expect(summary.shows("Ada Quill", "Asthma", "no-allergy-info", "may be incomplete"))
        for absent in ["Depression", "716186003", "Not proven"] { #expect(!summary.shows(absent)) }
        #expect(try await doctor.get("/api/v1\(page)/proofs/\(asthma)").status == 200)
        #expect(try await doctor.get("/api/v1\(page)/proofs/\(depression)").status == 404)

        let reads = try await loggedReads()
        #expect(try await doctor.get(page).shows("Asthma", "Proof checked"))
        #expect(try await loggedReads() > reads)

        for _ in 1...2 {
            let sent = try await doctor.post(page, form: ["text": "Sprain \(TestPerson.markup)>"])
            #expect(sent.status == 200)
        }
        #expect(try await ada.page("/travel").ranges(of: "Sprain").count == 1)
        #expect(try await !ben.page("/travel").contains("Sprain"))
        #expect(try await home[0].enrol(.nurse).page("/patients/ada").contains("Sprain"))

        #expect(try await ben.send("DELETE", "\(passes)/\(pass)").status == 404)
        try await ada.save("/travel", ["pass": pass])
        try await requireErased(pass, page, for: ada)
        #expect(try await doctor.post("/visitors", form: ["code": code]).status == 410)
        try requireUnlinked(required(Identifier(hex: pass)))
    }

    func loggedReads() async throws -> Int {
        try await ada.page("/fhir/AuditEvent?patient=ada&_count=100")
            .ranges(of: #""valueString":"Miramar@abroad""#).count
    }

    func requireUnlinked(_ pass: Identifier) throws {
        let copy = try required(home[0].node.services[PassService.self].copies.read(pass))
        let ids = [ada.id, asthma, doctor.id, copy.record, copy.visitor, pass]
        for (network, own) in [(home, ids[0...1]), (abroad, ids[2...3])] {
            var state = Data()
            try network[0].node.engine.state.entries(prefix: []) { key, value in
                state.append(contentsOf: key)
                state.append(contentsOf: value)
            }
            #expect(ids.filter { state.range(of: Data($0.bytes)) != nil } == Array(own))
        }
    }

    func objecting() async throws {
        let (pass, _, page) = try await visit(classes: ["psy"])
        #expect(try await doctor.page(page).contains("Depression"))
        _ = try await doctor.post(page, form: ["text": "Low mood"])
        let nurse = try await home[0].enrol(.nurse)
        #expect(try await nurse.page("/patients/ada").contains("Low mood"))
        let prepared = try await ada.post(
            "/api/v1/consents",
            json: #"{"resourceType":"Consent","patient":{"reference":"Patient/ada"},"#
                + #""provision":{"type":"deny","securityLabel":[{"code":"PSY"}]}}"#)
        var command = WireBasisCommand()
        command.open = try Wire.decode(
            WireOpenBasis.self, from: required(prepared.json.at("command").flatMap(Hex.decode)),
            what: "command", limitBytes: WireLimit.intentBytes)
        try await ada.stamp("basis", Wire.encode(command))
        #expect(try await !doctor.get(page).shows("Depression"))
        #expect(try await !nurse.page("/patients/ada").contains("Low mood"))
        try await ada.wait("\(passes)/\(pass)/receipt", for: "base64")
    }

    func expiring() async throws {
        let (pass, _, page) = try await visit(days: 1, classes: ["psy"])
        #expect(try await !doctor.page(page).contains("Depression"))
        for network in [home, abroad] { try await network.pass(days: 2) }
        #expect(try await doctor.get(page).status != 200)
        home[0].node.services[PassService.self].queue.add(nil)
        try await requireErased(pass, page, for: ada)
    }

    /// The recall survives an outage there, a restart here and the bridge's removal.
    func erasing() async throws {
        let (pass, _, page) = try await visit()
        #expect(try await doctor.page(page).contains("Asthma"))
        let officer = try await home[0].enrol(.privacyOfficer)
        try await abroad.vote(BridgeCommand.remove("home"))
        try await abroad.stop(abroad[0])
        try await home[0].erase(patient: "ada")
        try await officer.wait(passes, for: "recalled")
        try await abroad.start(abroad[0])
        try await home.bridge(to: abroad, named: "abroad")
        try await home.restart(home[0])
        try await requireErased(pass, page, for: officer)
        #expect(try await home[0].node.services[PassService.self].notes.all().isEmpty)
    }
}

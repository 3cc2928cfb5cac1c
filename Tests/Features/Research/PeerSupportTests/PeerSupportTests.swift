import AccessAudit
import AccessPolicy
import ClientKit
import FHIR
import FHIRAPI
import FeatureKit
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
@testable import PeerSupport
import RecordStore
import Testing
import Vault

/// Patients at two members. The steps share one network.
@Suite(.features) struct PeerSupportTests {
    @Test func patientsFindAndWriteToEachOtherUnderPseudonyms() async throws {
        try await TestNetwork.with(["Northside", "Southside"]) { network in
            var stage = try await PeerStage(network)
            try await stage.finding()
            try await stage.posing()
            try await stage.writing()
            try await stage.secrecy()
            try await stage.blocking()
            try await stage.limits()
            try await stage.silence()
            try await stage.erasing()
        }
    }
}

/// A patient who has joined. No answer to them may name anybody else, or another member.
private struct Joiner {
    let person: TestPerson
    let name: String
    var pseudonym = ""

    init(_ name: String, at member: TestMember, code: String) async throws {
        self.name = name
        person = try await member.enrolPatient(name, #","name":[{"text":"\#(name)"}]"#)
        let refuted =
            #","verificationStatus":{"coding":[{"code":"refuted","system":"#
            + #""http://terminology.hl7.org/CodeSystem/condition-ver-status"}]}"#
        for (code, more) in [(code, ""), ("1", refuted)] {
            try await member.put(
                "Condition", "\(name)-\(code)",
                #","subject":{"reference":"Patient/\#(name)"},"code":{"text":"Illness \#(code)","#
                    + #""coding":[{"system":"http://snomed.info/sct","code":"\#(code)"}]}"# + more)
        }
        try await join(code)
    }

    mutating func join(_ condition: String) async throws {
        let reply = try await person.post(
            "/api/v1/peer-support",
            json: #"{"condition":"\#(condition)","about":"\#(TestPerson.markup)>"}"#)
        pseudonym = try #require(try reply.json.at("pseudonym"), "\(reply.text)")
    }

    var page: String { "/peer-support/\(pseudonym)" }

    @discardableResult
    func ask(_ method: String, _ path: String, _ json: String? = nil) async throws -> TestReply {
        let reply = try await person.send(
            method, "/api/v1\(page)\(path)", body: json.map { Array($0.utf8) })
        for secret in ["Northside", "Southside", "patient-"] { #expect(!reply.shows(secret)) }
        #expect(reply.status != 200 || !reply.text.contains(/[0-9a-f]{32}/))
        return reply
    }

    func peers() async throws -> [String] {
        try await ask("GET", "/peers").json.items("peers").compactMap { $0.at("pseudonym") }
    }

    func send(_ text: String, to other: Joiner) async throws -> Int {
        try await ask("POST", "/peers/\(other.pseudonym)", #"{"text":"\#(text)"}"#).status
    }

    /// The state, then the texts.
    func read(_ other: Joiner) async throws -> [String?] {
        let json = try await ask("GET", "/peers/\(other.pseudonym)").json
        return [json.at("state")] + json.items("messages").map { $0.at("text") }
    }

    func isNotified() async throws -> Bool {
        try await person.page("/api/v1/inbox").contains("peer-message")
    }
}

private struct PeerStage {
    let network: TestNetwork
    var ann, bob, cy, di: Joiner

    init(_ network: TestNetwork) async throws {
        self.network = network
        ann = try await Joiner("patient-ann", at: network[0], code: "44054006")
        bob = try await Joiner("patient-bob", at: network[1], code: "44054006")
        cy = try await Joiner("patient-cy", at: network[0], code: "44054006")
        di = try await Joiner("patient-di", at: network[1], code: "195967001")
    }

    func finding() async throws {
        #expect(try await ann.peers() == [bob.pseudonym, cy.pseudonym].sorted())
        #expect(try await di.peers().isEmpty)
        #expect(try await di.send("Hello", to: ann) == 404)
        #expect(try await ann.person.get(ann.page).shows(bob.pseudonym, "Illness 44054006"))
        #expect(try await ann.person.get("/peer-support").shows("no other coded condition"))
        for (condition, status) in [("patient-cy-44054006", 404), ("1", 404), ("44054006", 409)] {
            let reply = try await ann.person.post("/peer-support", form: ["condition": condition])
            #expect(reply.status == status)
        }
        for method in ["GET", "DELETE"] {
            let path = "/api/v1" + ann.page + (method == "GET" ? "/peers" : "")
            #expect(try await cy.person.send(method, path).status == 404)
        }
    }

    /// The other member gives Di the pseudonym of Cy, who is at Ann's.
    func posing() async throws {
        let store = network[1].node.services[PeerStore.self]
        let real = try #require(try await store.present(di.pseudonym))
        try await store.add(
            Profile(
                pseudonym: cy.pseudonym, person: real.person, patient: real.patient,
                condition: real.condition, codes: ["http://snomed.info/sct|44054006"],
                conditionName: "", about: "", joinedMs: 0))
        var impostor = di
        impostor.pseudonym = cy.pseudonym
        #expect(try await impostor.send("I am Cy", to: ann) == 409)
        #expect(try await ann.peers() == [bob.pseudonym])
        #expect(try await ann.send("For Cy alone", to: cy) == 404)
        try await store.remove(cy.pseudonym)
    }

    func writing() async throws {
        let text = "Hello \(TestPerson.markup)> é"
        #expect(try await ann.send(text, to: bob) == 200)
        #expect(try await bob.isNotified())
        let page = "\(bob.page)/peers/\(ann.pseudonym)"
        #expect(try await bob.person.page("/inbox").contains(page))
        #expect(try await bob.person.get(page).shows("Hello &lt;img"))
        #expect(try await !bob.isNotified())
        try await bob.person.save(page, ["text": "Welcome"])
        #expect(try await ann.read(bob) == ["open", text, "Welcome"])
        #expect(try await cy.read(bob) == ["open"])
    }

    /// A patient's profiles and messages.
    private func records(of joiner: Joiner) throws -> [FoundRecord] {
        let index = joiner.person.member.node.records.index
        let patient = try required(try index.current(type: "Patient", fhirID: joiner.name))
        return try index.privateRecords(following: [patient.record])
    }

    /// No general route has Ann's profile or message, and the ledger does not say who wrote them.
    func secrecy() async throws {
        let node = network[0].node
        let found = try records(of: ann)
        try #require(found.count == 2)
        let officer = try await network[0].enrol(.privacyOfficer, .auditor)
        try await network[0].share(patient: ann.name, with: network[1])
        let last = try await network[0].put(
            "Basic", "last",
            #","code":{"text":"Last"},"subject":{"reference":"Patient/\#(ann.name)"}"#)
        try await network[1].administrator.wait("/fhir/Basic/\(last)", for: "Last")
        let subject = try required(found[0].data.subject)
        #expect(try node.records.index.count(ofSubject: subject) == 4)
        for person in [network[0].administrator, ann.person] {
            for path in ["/fhir/_history", "/fhir/Patient/\(ann.name)/$everything"] {
                let text = try await person.page(path)
                #expect(text.contains("Last") && !text.contains(PrivateRecord.type), "\(path)")
            }
        }
        for row in found.map(\.row) {
            #expect(try network[1].node.records.index.current(record: row.record) == nil)
            for (_, place) in try node.records.index.places(of: row.record) {
                let author = try node.reader.accepted(place.transaction)?.transaction.intent.author
                #expect(author == node.identity.node)
            }
            for person in [network[0].administrator, officer, ann.person] {
                for path in [
                    "/fhir/\(row.reference)", "/api/v1/proofs/\(row.record)",
                    "/api/v1/proofs/\(row.record)?opening=true", "/api/v1/proofs/\(row.reference)",
                    "/api/v1/labels/\(row.reference)",
                    "/api/v1/erasures/scope?record=\(row.record)",
                    "/patients/\(ann.name)/records/\(row.reference)",
                ] { #expect(try await (400..<500).contains(person.get(path).status), "\(path)") }
            }
            let logged = try node.access.log.receipts(
                of: subject, newest: 10,
                where: {
                    $0.kind == "export" && $0.records.contains(row.record.bytes.field)
                })
            #expect(logged.receipts.map { Identifier($0.person) } == [ann.person.id])
        }
        // Her log names the recipient as she knows him, and to her alone.
        let patient = "/patients/\(ann.name)"
        let events = "/fhir/AuditEvent?patient=\(ann.name)"
        for path in [patient + "/access", patient + "/access-log", events + "&_count=500"] {
            let text = try await ann.person.page(path)
            #expect(text.contains("\(bob.pseudonym) (peer support)"), "\(path)")
            #expect(text.contains("Patients with your condition"), "\(path)")
        }
        for path in [patient + "/access", events + "&_count=500"] {
            #expect(try await !officer.page(path).contains("peer support"), "\(path)")
        }
    }

    mutating func blocking() async throws {
        #expect(try await cy.send("Buy this", to: bob) == 200)
        try await bob.ask("PUT", "/peers/\(cy.pseudonym)/block")
        #expect(try await !bob.isNotified())
        #expect(try await bob.read(cy) == ["blocked"])
        #expect(try await bob.peers() == [ann.pseudonym])
        #expect(try await cy.send("Again", to: bob) == 409)
        let former = cy
        // A legal hold keeps what was removed, and shows it to nobody.
        let officer = try await network[0].enrol(.privacyOfficer)
        let condition = try required(
            try network[0].node.records.index.current(type: "Condition", fhirID: "patient-cy-1"))
        let hold = try await officer.stamp(
            "erasure",
            ErasureContractCommand.hold(
                records: [condition.record], patients: true, reason: "lawsuit"
            ).bytes)
        try await cy.person.save(cy.page, ["leave": "1"])
        #expect(try await ann.peers() == [bob.pseudonym])
        let held = try records(of: cy).filter {
            try network[0].node.records.state.erasure(of: $0.row.record) == nil
        }
        #expect(held.count == 2)
        try await officer.stamp("erasure", ErasureContractCommand.lift(hold, reason: "other").bytes)
        try await network.eventually("what Cy sent is destroyed") { try records(of: cy).isEmpty }
        try await cy.join("illness 44054006")
        #expect(cy.pseudonym != former.pseudonym)
        #expect(try await cy.send("It is me again", to: bob) == 409)
        try await bob.ask("DELETE", "/peers/\(former.pseudonym)/block")
        #expect(try await bob.read(former) == ["closed"])
        #expect(try await cy.send("Sorry", to: bob) == 200)
    }

    func limits() async throws {
        for (text, status) in [
            (" ", 422), (#"\u001b"#, 422), (.init(repeating: "a", count: 2_001), 413),
        ] {
            #expect(try await cy.send(text, to: ann) == status)
        }
        var sent = 0
        while sent < 30, try await cy.send("\(sent)", to: ann) == 200 { sent += 1 }
        #expect((16..<30).contains(sent))
        #expect(try await ann.read(cy) == ["open"] + (0..<sent).map { "\($0)" })
    }

    func silence() async throws {
        try await network.stop(network[1])
        #expect(try await ann.ask("GET", "/peers").json.at("missing") == "1")
        #expect(try await ann.read(bob).prefix(1) == ["missing"])
        #expect(try await ann.send("Lost", to: bob) == 503)
        try await network.start(network[1])
        try await network.eventually("both sides' messages are back") {
            try await ann.read(bob).count == 3
        }
    }

    func erasing() async throws {
        let written = try records(of: ann).map(\.row)
        try await network[0].erase(patient: ann.name)
        #expect(try await bob.read(ann) == ["closed", "Welcome"])
        #expect(try await bob.peers() == [cy.pseudonym])
        #expect(try network[0].node.records.vault.remains(of: written.map(\.locator)).isEmpty)
    }
}

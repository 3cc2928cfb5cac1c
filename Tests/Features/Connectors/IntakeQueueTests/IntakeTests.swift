import AccessPolicy
import ClientKit
import Contracts
import FHIR
import FHIRAPI
import FeatureKit
@testable import Intake
@testable import IntakeQueue
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import SearchIndex
import Testing
import Vault

extension TestPerson {
    /// Imports rows of weights; gives the report's items.
    fileprivate func weigh(_ rows: String..., query: String = "") async throws -> [JSONView] {
        let file = (["mrn,name,dob,date,weight_kg"] + rows).map { $0 + "\n" }.joined()
        let reply = try await send(
            "POST", "/api/v1/imports?option=identifier-system%3Durn:mrn" + query,
            body: Array(file.utf8), type: "text/csv",
            headers: ["Cairn-Source": "%3Cimg%20src=x.csv"])
        try #require(reply.status == 200, "\(reply.text)")
        return try reply.json.items("items")
    }

    fileprivate func queue(_ row: String) async throws -> (id: String, reason: String) {
        let item = try await weigh(row)[0]
        return (try #require(item.at("queue_id"), "\(row)"), item.at("reason") ?? "")
    }

    fileprivate func waiting() async throws -> [String] {
        try await get("/api/v1/intake").json.items("items").compactMap { $0.at("id") }
    }

    fileprivate func weights(of patient: String) async throws -> [String] {
        try await find("Observation?patient=\(patient)").compactMap { $0.at("valueQuantity.value") }
            .sorted()
    }

    /// The originals that a Provenance names.
    fileprivate func originals(_ provenance: String?) async throws -> [String] {
        var texts: [String] = []
        for entity in try await get("/fhir/\(provenance ?? "")").json.items("entity") {
            let path = "/fhir/\(entity.at("what.reference") ?? "")"
            texts.append(try await get(path, headers: ["Accept": "text/csv"]).text)
        }
        return texts
    }
}

/// A format that must not wait, and whose transaction the node refuses.
private struct Confidential: Importer {
    let format = ImportFormat(
        name: "confidential", title: "Note", mediaType: "text/plain", isText: true, mayWait: false)

    func recognises(_ head: [UInt8]) -> Bool { false }

    func read(_ input: ImportInput) -> ImportItem {
        ImportItem(patient: JSONObject(["resourceType": "Patient"]).bytes, title: "Note") { _ in
            [.creating("Observation", JSONObject(["status": 1]))]
        }
    }
}

/// The steps share one node, and use the CSV importer.
@Suite(.features) struct IntakeTests {
    private static let ada = "A-1,\"Okafor, Ada\",1980-02-14"

    private func register(
        _ id: String, _ number: String, _ more: String = "", at member: TestMember
    )
        async throws
    {
        try await member.put(
            "Patient", id,
            #","identifier":[{"system":"urn:mrn","value":"\#(number)"}],"birthDate":"1980-02-14","#
                + #""name":[{"family":"Okafor","given":["Ada"]}]\#(more)"#)
    }

    @Test func inputsLandOnTheirPatientOrWait() async throws {
        try await TestNetwork.with(["North"]) { network in
            let member = network[0]
            let nurse = try await member.enrol(.nurse)
            try await register("ada", "A-1", at: member)
            try await storesOnceWithTheOriginal(nurse)
            try await createsAndFollowsMerges(nurse)
            try await neverGuesses(nurse)
            try await refusesWhatIsMalformed(nurse)
            try await refusesWhatMustNotWait(nurse)
            try await originalsFollowLaterLabels(nurse)
            let stale = try await nurse.queue("\(Self.ada),2024-03-09,heavy").id
            try await network.restart(member)
            #expect(try await nurse.waiting() == [stale])
            try await correctsInTheConsole(nurse, stale)
            try await discards(nurse)
            try await othersSeeNothing(member, nurse)
            try await waitingItemsGoWithTheirPatient(member, nurse)
            #expect(try await nurse.get("/api/v1/intake/\(stale)").status >= 404)
            try await anItemOfNobodyIsErasedAlone(member, nurse)
            try await itemsFindTheirPatientLater(network, nurse)
            try await theQueueFollowsThePolicy(member, nurse)
        }
    }

    private func storesOnceWithTheOriginal(_ nurse: TestPerson) async throws {
        let row = "\(Self.ada),2024-03-01,61.5"
        #expect(try await nurse.weigh(row, query: "&dry_run=true")[0].at("status") == "stored")
        #expect(try await nurse.weights(of: "ada").isEmpty)
        async let one = nurse.weigh(row)
        async let other = nurse.weigh(row)
        let both = try await one + other
        #expect(Set(both.map { $0.at("status") }) == ["stored", "duplicate"])
        #expect(both.allSatisfy { $0.at("patient") == "ada" && $0["created_patient"] == nil })
        #expect(try await nurse.weights(of: "ada") == ["61.5"])
        #expect(
            try await nurse.originals(both[0].at("provenance"))
                == ["mrn,name,dob,date,weight_kg\n\(row)\n"])
        let weight = try #require(try await nurse.find("Observation?patient=ada").first?.at("id"))
        let provenance = try await nurse.find("Provenance?target=Observation/\(weight)")
        #expect(provenance.map { $0.at("agent.who.identifier.value") } == ["\(nurse.id)"])
        let index = nurse.member.node.records.index
        let written = [("Observation", weight), ("Provenance", provenance[0].at("id") ?? "")]
        let transactions = try written.map { type, id in
            try index.current(type: type, fhirID: id).flatMap(index.transaction)
        }
        #expect(transactions[0] != nil && transactions[0] == transactions[1])
    }

    private func createsAndFollowsMerges(_ nurse: TestPerson) async throws {
        let new = "B-2,\"Lind, Bo\",1975-06-30"
        let items = try await nurse.weigh("\(new),2024-03-01,80", "\(new),2024-03-02,81")
        #expect(items.count { $0.at("created_patient") == "true" } == 1)
        #expect(try await nurse.weights(of: items[0].at("patient") ?? "") == ["80", "81"])
        let link = #","link":[{"type":"replaced-by","other":{"reference":"Patient/ada"}}]"#
        try await register("old", "A-0", link, at: nurse.member)
        #expect(try await nurse.weigh("A-0,,,2024-03-03,62")[0].at("patient") == "ada")
        // The same number under another system counts where name and birth date agree.
        #expect(
            try await nurse.weigh("urn:lab|\(Self.ada),2024-03-04,63")[0].at("patient") == "ada")
    }

    private func neverGuesses(_ nurse: TestPerson) async throws {
        let stranger = try await nurse.queue("A-1,\"Berg, Tom\",1950-01-20,2024-03-05,90")
        #expect(stranger.reason.contains("another name or birth date"))
        let likely = try await nurse.queue(",\"Okafor, Ada\",1980-02-14,2024-03-06,64")
        #expect(likely.reason.contains("probably the same person"))
        let unknown = try await nurse.queue("C-3,,,2024-03-07,70")
        #expect(try await nurse.queue("C-3,,,2024-03-07,70").id == unknown.id)
        #expect(try await nurse.waiting() == [stranger.id, likely.id, unknown.id])
        #expect(try await nurse.weights(of: "ada") == ["61.5", "62", "63"])
        #expect(try await nurse.page("/home").contains("3 imports need review"))

        let replay = "/api/v1/intake/\(stranger.id)/replay"
        #expect(try await nurse.post(replay, json: "{}").json.at("status") == "queued")
        #expect(try await nurse.post(replay, json: #"{"patient":"nobody"}"#).status == 422)
        let tom = try await nurse.post(replay, json: #"{"new_patient":true}"#).json
        #expect(try await nurse.weights(of: tom.at("patient") ?? "") == ["90"])
        #expect(try await nurse.post(replay, json: "{}").status == 409)

        #expect(try await nurse.page("/intake/\(likely.id)").contains(#"value="ada""#))
        try await nurse.save("/intake/\(likely.id)", ["patient": "ada"])
        #expect(try await nurse.weights(of: "ada").last == "64")

        // Once the patient is registered, a resend resolves the item.
        try await nurse.member.put(
            "Patient", "c", #","identifier":[{"system":"urn:mrn","value":"C-3"}]"#)
        #expect(try await nurse.weigh("C-3,,,2024-03-07,70")[0].at("patient") == "c")
        #expect(try await nurse.waiting().isEmpty)
    }

    private func refusesWhatIsMalformed(_ nurse: TestPerson) async throws {
        for (file, query, status, words) in [
            ("item,price\nbread,2\n", "", 415, "no importer"), ("", "", 422, "empty"),
            ("mrn,name,dob\nA-1,\"Okafor,1980-02-14\n", "", 422, "row 2, column 2"),
            (
                "mrn,name,dob\nD-4,Dee,01/02/1990\n", "?dry_run=true", 422,
                "--date-format dmy or mdy"
            ),
            ("mrn,weight\nA-1,1\nB-2,2\n", "?patient=ada", 422, "several patients"),
            (
                "mrn,name,dob,date,weight_kg\nurn:mrn|\(Self.ada),2024-03-01,61.5\n", "?patient=c",
                409, "another patient"
            ),
        ] {
            let reply = try await nurse.send(
                "POST", "/api/v1/imports" + query, body: Array(file.utf8))
            #expect(reply.status == status && reply.shows(words), "\(reply.text)")
        }
        #expect(try await nurse.waiting().isEmpty)
    }

    private func refusesWhatMustNotWait(_ nurse: TestPerson) async throws {
        let intake = nurse.member.node.intake
        await #expect(throws: NodeError.self) {
            try await intake.take(
                ImportInput([0x41], source: "note", patient: "ada"), Confidential(),
                as: try intake.reader(for: nurse.caller, workstation: "test"))
        }
        #expect(try await nurse.waiting().isEmpty)
    }

    private func originalsFollowLaterLabels(_ nurse: TestPerson) async throws {
        let node = nurse.member.node
        let item = try await nurse.weigh("E-5,\"Roth, Eli\",1961-03-03,2024-03-01,70")[0]
        let weight = try await nurse.find("Observation?patient=\(item.at("patient") ?? "")")[0]
        let changed = try await node.access.relabel(
            type: "Observation", id: weight.at("id") ?? "", as: Choice(names: ["psy"]),
            by: nurse.caller)
        #expect(changed.first { $0.reference == item.at("provenance") }?.to.codes == ["psy"])
        let later = try await node.access.relabel(
            type: "Patient", id: item.at("patient") ?? "", as: Choice(names: ["sdv"]),
            by: nurse.caller)
        #expect(
            later.first { $0.reference == item.at("provenance") }?.to.codes.contains("sdv") == true)
    }

    private func correctsInTheConsole(_ nurse: TestPerson, _ id: String) async throws {
        #expect(try await nurse.page("/intake").contains("Row 2, column 5 (weight_kg)"))
        let received = try await nurse.get("/api/v1/intake/\(id)/content").text
        let wrong = try await nurse.post(
            "/intake/\(id)", form: ["text": received.replacing("heavy", with: "light")])
        #expect(wrong.status == 422 && wrong.shows("light&quot; is not a number"))
        #expect(try await nurse.queue("\(Self.ada),2024-03-09,heavy").id == id)
        #expect(try await nurse.get("/api/v1/intake/\(id)/content").shows("light"))
        let corrected = received.replacing("heavy", with: "65")
        try await nurse.save("/intake/\(id)", ["text": corrected])
        #expect(try await nurse.page("/intake/\(id)").contains("/patients/ada"))
        let resent = try await nurse.weigh("\(Self.ada),2024-03-09,heavy")[0]
        #expect(resent.at("status") == "duplicate")
        #expect(try await nurse.originals(resent.at("provenance")) == [corrected, received])
        #expect(try await nurse.weights(of: "ada") == ["61.5", "62", "63", "64", "65"])
    }

    private func discards(_ nurse: TestPerson) async throws {
        let id = try await nurse.queue("Total,,,,400").id
        #expect(try await nurse.post("/api/v1/intake/\(id)/discard", json: "{}").status == 422)
        try await nurse.save("/intake/\(id)/discard", ["reason": "A total"])
        #expect(try await nurse.waiting().isEmpty)
        #expect(try await nurse.get("/api/v1/intake/\(id)").shows("discarded", "A total"))

        // These are the patient's from now on, and the erasure at the end must take them.
        let bad = "\(Self.ada),2024-03-11,x"
        let likely = "Z\(Self.ada),2024-03-12,x"
        for (row, choice) in [(bad, ""), (bad, ""), (likely, #","patient":"ada""#)] {
            let path = "/api/v1/intake/\(try await nurse.queue(row).id)/discard"
            let reply = try await nurse.post(path, json: #"{"reason":"Unreadable"\#(choice)}"#)
            #expect(try reply.json.at("patient") == "ada", "\(reply.text)")
        }
    }

    private func othersSeeNothing(_ member: TestMember, _ nurse: TestPerson) async throws {
        let id = try await nurse.queue("Z-9,,,2024-03-10,50").id
        let patient = try await member.enrolPatient("someone")
        #expect(try await patient.get("/api/v1/intake").status == 403)
        #expect(try await patient.get("/fhir/Task/intake-\(id)").status == 404)
        let task = try await nurse.get("/fhir/Task/intake-\(id)").json
        let file = try #require(task.items("input").last?.at("valueAttachment.url"))
        #expect(try await patient.get("/fhir/\(file)").status == 404)
        #expect(throws: (any Error).self) {
            try member.node.intake.reader(for: patient.caller, workstation: "test")
        }
    }

    private func waitingItemsGoWithTheirPatient(_ member: TestMember, _ nurse: TestPerson)
        async throws
    {
        let before = try await nurse.waiting()
        let identified = try await nurse.queue("\(Self.ada),2024-03-13,x").id
        let chosen = try await nurse.weigh(",,,2024-03-14,chosen", query: "&patient=ada")[0]
        let later = try await nurse.queue("Y-8,,,2024-03-15,later").id
        _ = try await nurse.post("/api/v1/intake/\(later)/replay", json: #"{"patient":"ada"}"#)
        let nobody = Base64.encode(Array("mrn,weight_kg\nY-7,corrected\n".utf8))
        _ = try await nurse.post(
            "/api/v1/intake/\(identified)/replay", json: #"{"content":"\#(nobody)"}"#)
        let ids = [identified, chosen.at("queue_id") ?? "", later]
        #expect(try await nurse.waiting() == before + ids)
        for id in ids {
            let task = try await nurse.get("/fhir/Task/intake-\(id)").json
            #expect(task.at("for.reference") == "Patient/ada")
            #expect(task.at("meta.security.code") == "R")
        }
        // The number and the choice contradict each other, so this one is neither's.
        let contested = try await nurse.weigh("C-3,,,2024-03-16,71", query: "&patient=ada")[0]
        let words = [Self.ada, "chosen", "later", "corrected"]
        #expect(try await Self.stored(words, at: member) == words)
        try await member.erase(patient: "ada")
        #expect(try await Self.stored(words, at: member).isEmpty)
        #expect(try await nurse.waiting() == before + [contested.at("queue_id") ?? ""])
    }

    private func anItemOfNobodyIsErasedAlone(_ member: TestMember, _ nurse: TestPerson)
        async throws
    {
        let row = "X-6,,,2024-03-17,nobody"
        let id = try await nurse.queue(row).id
        let item = try await nurse.post("/api/v1/intake/\(id)/discard", json: #"{"reason":"Test"}"#)
        #expect(try await Self.stored([row], at: member) == [row])
        let scope = try await member.node.records.erasure.scope(
            .record(try item.json.at("record") ?? ""))
        let act = ErasureContractCommand.request(
            records: scope.map(\.record), ground: "unlawful", reason: "checked")
        let erasure = try await member.enrol(.privacyOfficer).stamp("erasure", act.bytes)
        _ = try await TestNetwork.value("the item is erased") {
            try member.node.engine.state.erasure(erasure)?.standing == .done ? true : nil
        }
        #expect(try await Self.stored([row], at: member).isEmpty)
        #expect(try await nurse.queue(row).id == id)
    }

    private func itemsFindTheirPatientLater(_ network: TestNetwork, _ nurse: TestPerson)
        async throws
    {
        let member = nurse.member
        let rows = ["waits", "discarded", "interrupted"].map { "L-1,,,2024-03-20,\($0)" }
        let waiting = try await nurse.queue(rows[0])
        let discarded = try await nurse.queue(rows[1])
        try await nurse.save("/intake/\(discarded.id)/discard", ["reason": "Unknown"])
        // What an import leaves that ends between its file and its transaction.
        let file = Array("mrn,name,dob,date,weight_kg\nurn:mrn|\(rows[2])\n".utf8)
        try await Original(name: "cut", mediaType: "text/csv", sizeBytes: file.count).upload(
            ImportInput(file, source: ""), member.node.records,
            WriteRequest(caller: nurse.caller, reader: nil))
        try await network.restart(member)
        try await nurse.wait("/api/v1/intake/cut", for: "interrupted")
        try await member.put("Patient", "l", #","identifier":[{"system":"urn:mrn","value":"L-1"}]"#)
        for id in [waiting.id, discarded.id, "cut"] {
            try await nurse.wait("/api/v1/intake/\(id)", for: #""patient":"l""#)
        }
        #expect(try await Self.stored(rows, at: member) == rows)
        try await member.erase(patient: "l")
        #expect(try await Self.stored(rows, at: member).isEmpty)

        // An erasure does not wait for the background.
        let id = try await nurse.queue("M-2,,,2024-03-21,x").id
        try await member.put("Patient", "m", #","identifier":[{"system":"urn:mrn","value":"M-2"}]"#)
        let scope = try await member.administrator.get("/api/v1/erasures/scope?subject=m")
        #expect(scope.shows("Task/intake-\(id)", "Binary/import-"), "\(scope.text)")
    }

    private func theQueueFollowsThePolicy(_ member: TestMember, _ nurse: TestPerson) async throws {
        let officer = try await member.enrol(.privacyOfficer)
        var policy = WireAccessPolicy()
        policy.needsRelationship = true
        _ = try await officer.stamp("basis", ConsentContractCommand.policy(policy).bytes)
        let untreated = try await nurse.queue("C-3,,,2024-03-18,x").id
        #expect(try await member.enrol(.nurse).waiting().contains(untreated))
        let resent = try await nurse.weigh("C-3,,,2024-03-18,x", query: "&option=decimal%3Dcomma")
        #expect(resent[0].at("queue_id") == untreated)

        policy.needsRelationship = false
        policy.restricted = Sensitivity.restricted.bit
        _ = try await officer.stamp("basis", ConsentContractCommand.policy(policy).bytes)
        let visible = try await nurse.queue("C-3,,,2024-03-19,x").id
        #expect(try await nurse.waiting().contains(visible))
        #expect(try await nurse.get("/api/v1/intake/\(visible)").json.at("patient") == "c")
        #expect(try await nurse.get("/api/v1/intake/\(visible)/content").shows("C-3"))
        #expect(try await nurse.get("/fhir/Task/intake-\(visible)").status == 404)
        let corrected = Base64.encode(Array("mrn,date,weight_kg\nC-3,2024-03-19,72\n".utf8))
        let replay = try await nurse.post(
            "/api/v1/intake/\(visible)/replay", json: #"{"content":"\#(corrected)"}"#)
        #expect(try replay.json.at("status") == "stored", "\(replay.text)")
    }

    /// Those of the texts that some Binary holds, whoever may read it.
    private static func stored(_ texts: [String], at member: TestMember) async throws -> [String] {
        let records = member.node.records
        var all = ""
        for binary in try records.index.rows(.init(type: "Binary", limit: 1_000), in: .whole) {
            let file = try await records.file(id: binary.row.fhirID)
            let bytes = try await records.head(of: file, bytes: file.sizeBytes)
            let content = file.sidecar.form.isFile ? bytes : try BinaryResource.content(bytes).bytes
            all += String(decoding: content, as: UTF8.self)
        }
        return texts.filter { all.contains($0) }
    }

    @Test func aCorrectionKeepsEncodingAndLineEnds() throws {
        let text = try #require(EditableText([0x4d, 0xfc, 0x0d, 0x50, 0x0d]))
        #expect(text.text == "Mü\nP\n" && text.equals("Mü\nP"))
        #expect(text.bytes(of: "Mö\nP") == [0x4d, 0xf6, 0x0d, 0x50, 0x0d])
        #expect(text.bytes(of: "M€") == nil && EditableText([0, 1]) == nil)
    }
}

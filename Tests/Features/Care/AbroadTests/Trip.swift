@testable import Abroad
import AccessPolicy
import BridgesContract
import ClientKit
import ChannelsContract
import Consent
import Contracts
import FHIR
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import ChannelTestSupport
@testable import NodeTestSupport
import RecordStore
import Testing

/// Two networks, their people, and what they do with a pass.
struct Trip {
    typealias Visit = (pass: String, code: String, page: String)

    let home, abroad: TestNetwork
    let ada, adaAtClinic, ben, officer, doctor: TestPerson
    let asthma, depression: Identifier
    let passes = "/api/v1/travel-passes"

    static let subject = #","subject":{"reference":"Patient/ada"}"#
    static let psychiatric =
        #","meta":{"security":[{"code":"PSY","#
        + #""system":"http://terminology.hl7.org/CodeSystem/v3-ActCode"}]}"#

    var visitors: VisitorService { abroad[0].node.services[VisitorService.self] }

    init(_ home: TestNetwork, _ abroad: TestNetwork) async throws {
        self.home = home
        self.abroad = abroad
        let born = #","name":[{"text":"Ada Quill"}],"birthDate":"#
        ada = try await home[0].enrolPatient("ada", born + #""1980-01-02""#)
        adaAtClinic = try await home[1].enrolPatient("far", born + #""1980-02-01""#)
        ben = try await home[0].enrolPatient("ben")
        officer = try await home[0].enrol(.privacyOfficer)
        doctor = try await abroad[0].enrol(.practitioner, name: "Ferrer")
        asthma = try await home[0].put(
            "Condition", "a", Self.subject + #","code":{"text":"Asthma"}"#)
        depression = try await home[0].put(
            "Condition", "d", Self.subject + #","code":{"text":"Depression"}"# + Self.psychiatric)
        let none = #"{"coding":[{"system":"http://snomed.info/sct","code":"716186003"}]}"#
        for (member, id, code) in [(home[0], "ada", none), (home[1], "far", #"{"text":"Latex"}"#)] {
            try await member.put(
                "AllergyIntolerance", "one",
                #","patient":{"reference":"Patient/\#(id)"},"code":\#(code),"#
                    + #""clinicalStatus":{"coding":[{"code":"active","system":"#
                    + #""http://terminology.hl7.org/CodeSystem/allergyintolerance-clinical"}]}"#)
        }
        let warfarin = #","medicationCodeableConcept":{"text":"Warfarin"},"status":"#
        let prescribed = try await home[1].put(
            "MedicationRequest", "rx",
            warfarin + #""active","intent":"order","subject":{"reference":"Patient/far"}"#)
        try await home[0].put(
            "MedicationStatement", "stop",
            Self.subject + warfarin
                + #""stopped","derivedFrom":[{"reference":"MedicationRequest/\#(prescribed)"}]"#)
        let token = PortalConsent.token(
            subject: try required(home[0].node.records.index.subject(of: asthma)), person: ada.id)
        try await sign(PortalConsent.draft(home: home[0].id, person: ada.id, token: token))
        try await ada.wait("/travel", for: "Northside and Lakeview")
    }

    /// Signs a rule at the clinic.
    func sign(_ draft: ConsentDraft) async throws {
        let prepared = try await home[1].node.access.consents.prepare(
            draft, of: "far", by: adaAtClinic.id)
        try await adaAtClinic.stamp("basis", ConsentContractCommand.open(prepared.command).bytes)
    }

    func issue(
        by person: TestPerson, days: Int = 14, classes: [String] = [], id: Identifier? = nil
    ) async throws -> TestReply {
        let terms = PassTerms(
            nonce: Fresh.identifier(), provider: "Miramar@abroad", days: days, sensitivity: classes,
            patient: person.member === home[0] ? "ada" : nil)
        return try await person.send(
            "POST", "\(passes)/\(id ?? terms.id)", body: Array(JSONEncoder().encode(terms)))
    }

    /// Makes a pass, and has the doctor enter its code.
    func visit(by person: TestPerson? = nil, classes: [String] = []) async throws
        -> Visit
    {
        let reply = try await issue(by: person ?? ada.byOwnKey, classes: classes)
        try #require(reply.status == 200, "\(reply.text)")
        let code = try required(reply.json.at("code"))
        return try await (
            required(reply.json.at("id")), code, doctor.save("/visitors", ["code": code])
        )
    }

    /// The summary, once it shows these words and all its proofs have come.
    @discardableResult
    func summary(_ visit: Visit, with words: String...) async throws -> TestReply {
        var last = ""
        return try await TestNetwork.value("the summary has \(words): \(last)") {
            let reply = try await doctor.get("/api/v1" + visit.page)
            last = String(reply.text.prefix(2_000))
            return words.allSatisfy { reply.shows($0) } && !reply.shows("Not proven") ? reply : nil
        }
    }

    func refusing() async throws {
        #expect(try await issue(by: ada).status == 403)
        #expect(try await issue(by: ben.byOwnKey).status == 409)
        #expect(try await issue(by: ada.byOwnKey, days: 91).status == 422)
        #expect(try await issue(by: ada.byOwnKey, id: Fresh.identifier()).status == 422)
        let bridge = try required(abroad[0].node.engine.state.overlay.bridge(home.id))
        let row = try required(home[0].node.records.index.current(record: asthma))
        var proofs = try await home.value("the record is final") {
            let made = try await RecordProofs(of: [row], at: home[0].node) { _ in true }
            return made.openings.isEmpty ? nil : made
        }
        #expect(try proofs.verified(by: bridge, custodian: home[0].id)[asthma]?.version == 1)
        #expect(throws: Refusal.self) { try proofs.verified(by: bridge, custodian: home[1].id) }
        var other = bridge
        other.remote.validators.keys.reverse()
        #expect(throws: Refusal.self) { try proofs.verified(by: other, custodian: home[0].id) }
        proofs.openings[0].content = Data(#"{"resourceType":"Condition"}"#.utf8)
        #expect(throws: Refusal.self) { try proofs.verified(by: bridge, custodian: home[0].id) }
    }

    func reading(_ visit: Visit) async throws {
        let (_, code, page) = visit
        let other = try await abroad[1].enrol(.practitioner)
        #expect(try await other.post("/visitors", form: ["code": code]).shows("another provider"))
        #expect(try await doctor.post("/visitors", form: ["code": code + "0"]).shows(code, "five"))
        let typed = code.lowercased().replacing("0", with: "o").replacing("-", with: " ")
        #expect(try await doctor.save("/visitors", ["code": typed]) == page)

        let reply = try await summary(
            visit, with: "Asthma", "Latex", "birth dates differ", "active, reported stopped",
            "A clinician has stopped Warfarin")
        let absent = [
            "Depression", "716186003", "no-allergy-info", "\(ada.id)", "\(adaAtClinic.id)",
        ]
        #expect(absent.filter { reply.shows($0) } == [])
        let document = try required(reply.json.at("document"))
        let entries = try JSONDocument(input: Array(document.utf8)).root.items("entry")
        #expect(entries.count { $0.at("resource.resourceType") == "Patient" } == 1)
        #expect(
            entries.compactMap { $0.at("resource.patient.reference") } == [entries[1].at("fullUrl")]
        )

        let request = entries.first { $0.at("resource.resourceType") == "MedicationRequest" }
        let sources = entries.flatMap { $0["resource"]?.references("derivedFrom") ?? [] }
        #expect(try sources.map(\.literal) == [required(request?.at("fullUrl"))])
        #expect(document.contains("<td>active, reported stopped</td>"))

        let patient = try required(
            home[0].node.records.index.current(type: "Patient", fhirID: "ada"))
        for record in [depression, patient.record] {
            #expect(try await doctor.get("/api/v1\(page)/proofs/\(record)").status == 404)
        }
        let reads = try await loggedReads()
        try await doctor.wait(page, for: "Asthma", "Latex", "Proof checked")
        #expect(try await zip(loggedReads(), reads).allSatisfy { $0 > $1 })
        for log in ["access-log", "access"] {
            #expect(try await ada.get("/patients/ada/\(log)").shows("Ferrer", "Miramar@abroad"))
        }
    }

    private func loggedReads() async throws -> [Int] {
        let events = "/fhir/AuditEvent?_count=200&patient="
        return try await [ada.page(events + "ada"), adaAtClinic.page(events + "far")]
            .map { $0.ranges(of: #""valueString":"Miramar@abroad""#).count }
    }

    func writingNotes(_ visit: Visit) async throws {
        let page = visit.page
        let nurse = try await home[0].enrol(.nurse)
        for _ in 1...2 { try await doctor.save(page, ["text": "Left ankle \(TestPerson.markup)>"]) }
        #expect(try await ada.page("/travel").ranges(of: "Left ankle").count == 1)
        #expect(try await ada.page("/patients/ada/download").contains("Visit note from abroad"))
        for (person, isTold) in [(ada, true), (nurse, true), (ben, false)] {
            #expect(try await person.page("/inbox").contains("note from abroad") == isTold)
        }
        try await doctor.save(page + "?note=1", ["text": "Right ankle"])
        let chart = try await nurse.get("/patients/ada")
        #expect(chart.shows("Right ankle", "was corrected") && !chart.shows("Left ankle"))
        try await doctor.save(page, ["text": "Known HIV infection"])
        #expect(try await ada.find("DocumentReference?_security=HIV").count == 1)
        try await doctor.save(page + "?note=2", ["text": "Wrong patient", "retracts": "on"])
        #expect(try await ada.find("DocumentReference?status=entered-in-error").count == 1)
        let refused = try await doctor.post(page + "?note=3", form: ["text": "Kept draft"])
        #expect(refused.shows("no note 3", "Kept draft"))
    }
}

import AccessAudit
import AccessPolicy
import Contracts
import FHIR
import FeatureKit
import Foundation
import Identity
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Testing

/// `$everything` and `$export` omit nothing of a patient's, and add nothing of another's.
@Suite(.features) struct WholeRecordTests {
    private static func finding(_ patient: String, _ more: String = "") -> String {
        #","status":"final","code":{"text":"x"},"subject":{"reference":"Patient/\#(patient)"}"#
            + more
    }

    private static func provenance(_ targets: String...) -> String {
        let references = targets.map { #"{"reference":"\#($0)"}"# }.joined(separator: ",")
        return #","target":[\#(references)],"recorded":"2026-01-01T00:00:00Z","#
            + #""agent":[{"who":{"display":"Lab"}}]"#
    }

    @Test func aRecordGetsItsPatientInAnyOrder() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let member = network[0]
            let doctor = network[0].administrator
            let ada = try await member.enrolPatient("a")
            try await member.put("Patient", "b")
            try await member.put("Provenance", "outer", Self.provenance("Provenance/p"))
            try await member.put("Provenance", "p", Self.provenance("Observation/o"))
            try await member.put("Provenance", "typo", Self.provenance("Observation/0"))
            try await member.put(
                "Basic", "note",
                #","code":{"text":"x"},"extension":[{"url":"urn:visit","#
                    + #""valueReference":{"reference":"Encounter/e"}}]"#)
            let label =
                #","meta":{"security":[{"code":"HIV","#
                + #""system":"http://terminology.hl7.org/CodeSystem/v3-ActCode"}]}"#
            try await member.put("Observation", "o", Self.finding("a", label))
            try await member.settle()
            #expect(try await ada.ids("Provenance") == ["outer", "p"])
            let outer = try await doctor.get("/fhir/Provenance/outer")
            #expect(outer.header("cairn-sensitivity")?.contains("hiv") == true)

            let scope = try await member.node.records.erasure.scope(.record("Observation/o"))
            #expect(scope.map(\.fhirID).sorted() == ["o", "outer", "p"])

            // As an earlier release left it: an erasure covers it, and the next start files it.
            member.node.records.unfiled.watch(false)
            try await member.put(
                "Encounter", "e",
                #","status":"finished","class":{"code":"AMB"},"subject":{"reference":"Patient/a"}"#)
            let all = ["a", "e", "note", "o", "outer", "p"]
            #expect(try await ada.ids("Basic") == [])
            #expect(try await member.erasable("a") == all)
            try await network.restart(member)
            try await network.eventually("it is filed") { try await ada.ids("Basic") == ["note"] }
            #expect(try await doctor.ids("Patient/a/$everything") == all)
            #expect(try await doctor.exported("Patient/$export") == (all + ["b"]).sorted())

            // The wrong patient.
            try await member.put("Provenance", "q", Self.provenance("Observation/w"))
            for patient in ["a", "b"] {
                try await member.put("Observation", "w", Self.finding(patient))
                try await member.settle()
            }
            #expect(try await member.erasable("b") == ["b", "q", "w"])
            #expect(try await doctor.ids("Patient/a/$everything") == all)

            let nurse = try await member.enrol(.nurse)
            try member.object(to: nurse, patient: "a")
            #expect(try await nurse.ids("Provenance") == ["q", "typo"])
            try await member.erase(patient: "a")
            #expect(try await doctor.ids("Provenance") == ["q", "typo"])
            try await hiddenAndFormerAuthors(nurse, network)
            try await patientsNamedByIdentifier(network)
        }
    }

    private func patientsNamedByIdentifier(_ network: TestNetwork) async throws {
        let member = network[0]
        func number(_ value: Int, in system: String = "urn:mrn") -> String {
            #"{"system":"\#(system)","value":"\#(value)"}"#
        }
        func write(_ id: String, about identifier: String) async throws {
            try await member.put(
                "Observation", id,
                #","status":"final","code":{"text":"x"},"subject":{"identifier":\#(identifier)}"#)
        }
        func filed(under patient: String) throws -> [String] {
            let index = member.node.records.index
            let subject = try index.found(type: "Patient", fhirID: patient)?.data.subject
            return try index.records(ofSubject: try #require(subject)).map(\.fhirID).sorted()
        }
        try await write("early", about: number(1))
        try await write("namesake", about: number(1, in: "urn:other"))
        try await write("second", about: number(2))
        try await member.put("Provenance", "origin", Self.provenance("Observation/early"))
        try await member.put(
            "Bundle", "letter",
            #","type":"collection","entry":[{"resource":{"resourceType":"Patient","#
                + #""identifier":[\#(number(1))]}}]"#)
        try await member.settle()
        try await member.put("Patient", "d", #","identifier":[\#(number(1))]"#)
        try await member.settle()
        #expect(try filed(under: "d") == ["d", "early", "letter", "origin"])

        // She gets another number while nothing files. An erasure covers its record at once.
        member.node.records.unfiled.watch(false)
        try await member.put("Patient", "d", #","identifier":[\#(number(1)),\#(number(2))]"#)
        let all = ["d", "early", "letter", "origin", "second"]
        #expect(try await member.erasable("d") == all)
        try await network.restart(member)
        try await network.eventually("it is filed") { try filed(under: "d") == all }
    }

    private func hiddenAndFormerAuthors(_ nurse: TestPerson, _ network: TestNetwork) async throws {
        let member = network[0]
        func write(_ type: String, _ id: String, _ more: String) async throws {
            let json = #"{"resourceType":"\#(type)","id":"\#(id)"\#(more)}"#
            try #require(try await nurse.put("/fhir/\(type)/\(id)", json: json).status == 201)
        }
        // A filing would tell the author that the hidden record exists.
        try member.object(to: nurse, patient: "b")
        try await write("Provenance", "guess", Self.provenance("Observation/w"))
        try await member.settle()
        #expect(try await nurse.json("/fhir/Provenance/guess").at("meta.versionId") == "1")
        #expect(try await member.erasable("b").contains("guess"))
        let colleague = try await member.enrol(.nurse)
        #expect(try await colleague.ids("Provenance") == ["guess", "q", "typo"])
        try member.object(to: colleague, patient: "b")
        #expect(try await colleague.ids("Provenance") == ["typo"])
        #expect(try await colleague.get("/fhir/Provenance/guess").status == 404)

        let patient = try await member.enrolPatient("c")
        member.node.records.unfiled.watch(false)
        try await write("Provenance", "left", Self.provenance("Observation/l"))
        try await write("Observation", "l", Self.finding("c"))
        var command = WirePeopleCommand()
        command.revokeRole.person = nurse.id.bytes.field
        command.revokeRole.role = Role.nurse.rawValue
        try await member.administrator.stamp("people", Wire.encode(command))
        try await network.restart(member)
        try await patient.wait("/readyz", for: "cairn label renew")
        let renewed = try await member.enrol(.privacyOfficer).post(
            "/api/v1/labels", json: #"{"after":""}"#)
        #expect(renewed.status == 200, "\(renewed.text)")
        #expect(try await patient.ids("Provenance") == ["left"])
        #expect(try await !patient.get("/readyz").shows("cairn label renew"))
    }

    private static let records = [
        ("Patient", "a", ""), ("Patient", "b", ""), ("Organization", "maker", #","name":"M""#),
        ("Practitioner", "dr", ""), ("Practitioner", "other", ""), ("Specimen", "tube", ""),
        ("Medication", "pill", #","manufacturer":{"reference":"Organization/maker"}"#),
        ("Binary", "scan", #","contentType":"text/plain","data":"aGk=""#),
        ("Observation", "oa", finding("a", #","performer":[{"reference":"Practitioner/other"}]"#)),
        (
            "Observation", "ob",
            finding("b", #","specimen":{"reference":"Specimen/tube"},"effectiveDateTime":"2020""#)
        ),
        ("DiagnosticReport", "report", finding("b", #","presentedForm":[{"url":"Binary/scan"}]"#)),
        ("Provenance", "both", provenance("Observation/oa", "Observation/ob/_history/1")),
        (
            "MedicationRequest", "rx",
            #","status":"active","intent":"order","subject":{"reference":"Patient/b"},"#
                + #""medicationReference":{"reference":"Medication/pill"},"#
                + #""requester":{"reference":"Practitioner/dr"}"#
        ),
        (
            "Appointment", "joint",
            #","status":"proposed","participant":["#
                + #"{"actor":{"reference":"Patient/a"},"status":"accepted"},"#
                + #"{"actor":{"reference":"Patient/b"},"status":"accepted"}]"#
        ),
        (
            "Group", "g",
            #","type":"person","actual":true,"member":[{"entity":{"reference":"Patient/b"}},"#
                + #"{"entity":{"reference":"Patient/typo"}}]"#
        ),
    ]

    @Test func anExportHoldsWhatEverythingHoldsAlsoAfterARestart() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let member = network[0]
            let nurse = try await network[0].enrol(.nurse)
            for (type, id, more) in Self.records { try await member.put(type, id, more) }
            let all = Self.records.map(\.1).filter { !["a", "oa", "other"].contains($0) }.sorted()
            #expect(try await nurse.ids("Patient/b/$everything?_count=5") == all)
            #expect(
                try await nurse.ids("Patient/b/$everything?end=2020&_type=Provenance") == ["both"])
            let finished = try await nurse.kickOff("Group/g/$export")
            let files = try await nurse.files(finished)
            let filters = "Observation%3Fdate=2019,2020,Patient%3F_has:Observation:subject:_id=oa"
            let unfinished = [
                (
                    try await nurse.kickOff("Group/g/$export?_type=Binary,Provenance"),
                    ["both", "scan"]
                ),
                (
                    try await nurse.kickOff(
                        "$export?_type=Observation,Patient&_typeFilter=\(filters)"),
                    ["a", "ob"]
                ),
            ]
            try await network.restart(member)
            #expect(try await nurse.files(finished) == files)
            for (status, expected) in unfinished + [(finished, all)] {
                #expect(
                    try await nurse.lines(status).compactMap { $0.at("id") }.sorted() == expected)
            }
            let urls = try await nurse.lines(finished).compactMap { $0.at("presentedForm.url") }
            #expect(urls == [member.url + "/fhir/Binary/scan"])
            let errors = try await nurse.lines(finished, "error").map { $0.at("issue.diagnostics") }
            #expect(errors == ["patients not found: 1"])

            let clerk = try await member.enrol(.nurse)
            try member.object(to: clerk, patient: "b")
            #expect(try await clerk.exported("Patient/$export?patient=Patient/b") == [])
            // It is filed under the other patient.
            #expect(try await clerk.exported("$export?_type=Appointment") == [])
            #expect(
                try await member.node.records.erasure.scope(.record("Observation/oa")).count == 1)
            try await changes(since: finished, nurse)

            try member.object(to: nurse, patient: "b")
            let observations = try #require(files.first { $0.contains("Observation") })
            #expect(try await nurse.get(observations).status == 403)
            try await member.erase(patient: "b")
            #expect(try await nurse.get(finished).status == 410)
            try await network.restart(member)
            #expect(try await nurse.get(finished).status == 404)
        }
    }

    @Test func anyPatientOfAJointRecordCanHideIt() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let member = network[0]
            let nurse = try await network[0].enrol(.nurse)
            func list(_ key: String, _ more: String, _ ids: String) -> String {
                ids.map { #"{"\#(key)":{"reference":"Patient/\#($0)"}\#(more)}"# }
                    .joined(separator: ",")
            }
            for id in ["a", "b"] { try await member.put("Patient", id, "") }
            for (id, ids) in [("alone", "a"), ("joint", "ab"), ("left", "ab"), ("left", "a")] {
                let participants = list("actor", #","status":"accepted""#, ids)
                try await member.put(
                    "Appointment", id, #","status":"proposed","participant":[\#(participants)]"#)
            }
            try await member.put(
                "Group", "g",
                #","type":"person","actual":true,"member":[\#(list("entity", "", "ab"))]"#)
            try await member.put(
                "AllergyIntolerance", "nuts",
                #","patient":{"reference":"Patient/a"},"asserter":{"reference":"Patient/b"}"#)
            let hidden = ["Appointment/joint", "Appointment/left/_history/1", "Group/g"]
            for path in hidden { #expect(try await nurse.get("/fhir/" + path).status == 200) }
            let second = try member.node.records.index.found(type: "Patient", fhirID: "b")
            let events = try member.node.access.log.receipts(
                of: try #require(second?.data.subject), newest: 10
            ).receipts.filter { Identifier($0.person) == nurse.id }
            #expect(events.map(\.kind) == hidden.map { _ in "listing" })

            try member.object(to: nurse, patient: "b")
            for path in hidden { #expect(try await nurse.get("/fhir/" + path).status == 404) }
            #expect(try await nurse.ids("Patient/a/$everything") == ["a", "alone", "left", "nuts"])
            #expect(
                try await nurse.page("/fhir/Appointment?_summary=count").contains(#""total":2"#))
            #expect(try await nurse.exported("Group/g/$export?_type=Patient,Group") == ["a"])
        }
    }

    private func changes(since status: String, _ nurse: TestPerson) async throws {
        let time = try #require(try await nurse.json(status).at("transactionTime"))
        for id in ["dr", "other"] {
            try await nurse.member.put("Practitioner", id, #","active":true"#)
        }
        #expect(try await nurse.send("DELETE", "/fhir/Appointment/joint").status == 204)
        let next = try await nurse.kickOff("Group/g/$export?_since=\(time)")
        #expect(try await nurse.lines(next).map { $0.at("id") } == ["dr"])
        let deleted = try await nurse.lines(next, "deleted").map { $0.at("entry.request.url") }
        #expect(deleted == ["Appointment/joint"])
    }
}

extension TestMember {
    fileprivate func settle() async throws {
        try #require(try await node.records.unfiled.settle(within: .seconds(60)))
    }

    fileprivate func erasable(_ patient: String) async throws -> [String] {
        try await node.records.erasure.scope(.subject(patient)).map(\.fhirID).sorted()
    }

    fileprivate func object(to person: TestPerson, patient: String) throws {
        let found = try node.records.index.found(type: "Patient", fhirID: patient)
        let source = Digest.sha256(person.id.bytes)
        let provision = AccessRule.Provision(.people([person.id]))
        try node.access.rules.put(
            [AccessRule(.objection, source: source, provision)], from: source,
            about: try #require(found?.data.subject))
    }
}

extension TestPerson {
    /// The ids of an export's resources, sorted.
    func exported(_ target: String) async throws -> [String] {
        try await lines(kickOff(target)).compactMap { $0.at("id") }.sorted()
    }

    fileprivate func kickOff(_ target: String) async throws -> String {
        let reply = try await get("/fhir/" + target)
        let status = try #require(reply.header("content-location"), "\(reply.text)")
        return String(status.trimmingPrefix(member.url))
    }

    fileprivate func files(_ status: String, _ list: String = "output") async throws -> [String] {
        try await wait(status, for: "output").json.items(list).compactMap { $0.at("url") }
            .map { String($0.trimmingPrefix(member.url)) }
    }

    fileprivate func lines(_ status: String, _ list: String = "output") async throws -> [JSONView] {
        var text = ""
        for file in try await files(status, list) { text += try await page(file) }
        return try text.split(separator: "\n").map { try JSONDocument(parsing: String($0)).root }
    }
}

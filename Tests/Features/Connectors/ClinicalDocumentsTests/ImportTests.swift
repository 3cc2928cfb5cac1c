import AccessPolicy
import Contracts
import FHIR
import FHIRAPI
import FHIRXML
import FeatureKit
import Foundation
import Identity
import LedgerCore
@testable import NodeTestSupport
import RecordStore
import TestSupport
import Testing

extension TestPerson {
    fileprivate func upload(_ bytes: [UInt8]) async throws -> TestReply {
        try await send("POST", "/api/v1/imports", body: bytes, type: "application/octet-stream")
    }

    /// Gives the id of the patient.
    fileprivate func load(_ bytes: [UInt8], expecting status: String = "stored") async throws
        -> String
    {
        let reply = try await upload(bytes)
        try #require(try reply.json.at("items.status") == status, "\(reply.text)")
        return try reply.json.at("items.patient") ?? ""
    }

    fileprivate func documentPath(_ patient: String) async throws -> String {
        let types = "application/cda%2Bxml,application/fhir%2Bjson"
        let id = try await find("DocumentReference?patient=\(patient)&contenttype=\(types)").first?
            .at("id")
        return "/patients/\(patient)/documents/\(id ?? "")"
    }
}

@Suite(.features) struct ImportTests {
    /// A search in the patient's records, a path, and its values in what is found.
    private typealias Check = (query: String, path: String, values: [String])

    private static let files: [(name: String, family: String, checks: [Check])] = [
        (
            "CCD-2.xml", "Jones",
            [
                ("AllergyIntolerance?", "code.coding.code", ["716186003"]),
                ("Procedure?code=6025007", "performedPeriod.end", ["2014-10-02T12:42:45-05:00"]),
                ("Observation?code=85354-9", "component.valueQuantity.value", ["120"]),
                ("Observation?code=804-5", "dataAbsentReason.coding.code", ["not-applicable"]),
            ]
        ),
        (
            "Care_Plan.xml", "Betterhalf",
            [("Condition?code=409623005", "onsetDateTime", ["2013-06-13"])]
        ),
        (
            "Diagnostic_Imaging_Report.xml", "Everyman",
            [("DocumentReference?", "date", ["2005-03-29T17:15:04-05:00"])]
        ),
        (
            "Discharge_Summary.xml", "Jones",
            [
                ("AllergyIntolerance?", "code.coding.code", ["2670", "291P45F896", "7980"]),
                ("AllergyIntolerance?code=2670", "reaction.severity", ["moderate"]),
                ("Immunization?", "status", ["completed", "not-done"]),
                (
                    "MedicationRequest?code=197806", "dosageInstruction.timing.repeat.frequency",
                    ["4"]
                ),
                ("Condition?code=22298006", "id", []),
            ]
        ),
        ("Operative_Note.xml", "Jones", [("Procedure?code=73761001", "status", ["completed"])]),
        (
            "Progress_Note.xml", "Everyman",
            [
                ("Observation?code=http://loinc.org%7C718-7", "valueQuantity.value", ["13.2"]),
                ("Observation?code=718-7", "referenceRange.low.value", ["12.0"]),
                ("DiagnosticReport?result.code=718-7", "code.coding.code", ["57021-8"]),
                ("Condition?code=233604007", "abatementDateTime", ["1998-03-16"]),
                (
                    "MedicationStatement?code=573621", "dosage.doseAndRate.doseQuantity.unit",
                    ["Puff"]
                ),
            ]
        ),
        (
            "Bundle-aups-noknownx.json", "MORRIS",
            [("AllergyIntolerance?", "code.coding.code", ["716186003"])]
        ),
        (
            "CA-IPS-Bundle1Example.json", "Donald",
            [
                (
                    "MedicationRequest?status=completed", "medicationCodeableConcept.coding.code",
                    ["02194201"]
                )
            ]
        ),
        ("DK_Jens_Villadsen_01.json", "Gravitate", [gravitate]),
        ("EU_Giorgio_Cangioli_01.json", "Gravitate", [gravitate]),
        (
            "EU_Giorgio_Cangioli_03.json", "Mark",
            [("AllergyIntolerance?", "code.coding.code", ["J01CA"])]
        ),
        (
            "HK_IPS_Sample1.json", "PATIENT",
            [("Composition?entry:Condition.code=55822004", "status", ["final"])]
        ),
        (
            "full_ips.json", "JORDANA",
            [("Condition?code=59621000", "clinicalStatus.coding.code", ["active"])]
        ),
    ]
    private static let gravitate: Check = (
        "MedicationStatement?medication.code=16028/0049", "status", ["active"]
    )

    @Test(.enabled(if: SharedData.isPresent, "\(SharedData.absence)"))
    func examplesLandOnTheirPatients() async throws {
        let root = try #require(SharedData.root)
        try await TestNetwork.with(["North"]) { network in
            let doctor = try await network[0].enrol(.practitioner)
            for (name, family, checks) in Self.files {
                let folder = name.hasSuffix(".xml") ? "ccda" : "ips"
                let bytes = try SharedData.bytes(root.appending(path: "\(folder)/\(name)"))
                let patient = try await doctor.load(bytes)
                #expect(
                    try await doctor.get("/fhir/Patient/\(patient)").json.at("name.family")
                        == family)
                for (query, path, values) in checks {
                    let found = try await doctor.find("\(query)&patient=\(patient)")
                    #expect(found.compactMap { $0.at(path) }.sorted() == values, "\(name) \(query)")
                }
                #expect(try await doctor.load(bytes + [0x0A], expecting: "duplicate") == patient)
                #expect(try await doctor.page(doctor.documentPath(patient)).contains("<h2>"))
            }
        }
    }

    @Test func documentsAreStoredOnceAndReadable() async throws {
        try await TestNetwork.with(["North"]) { network in
            let doctor = try await network[0].enrol(.practitioner)
            let patient = try await storesAndShows(doctor)
            try await overwritesNothing(doctor)
            try await keepsEntriesOfAnEarlierRelease(doctor)
            try await listsOmissions(doctor)
            try await labelsRepeatedEncounters(doctor)
            try await refuses(doctor)
            let path = try await doctor.documentPath(patient)
            let other = try await network[0].enrolPatient("other")
            let hidden = try await other.get(path)
            let absent = try await other.get("/patients/\(patient)/documents/none")
            #expect(hidden.status >= 403 && hidden.status == absent.status)
            let misplaced = path.replacing(patient, with: "other")
            #expect(try await other.get(misplaced).status == 404)
            try await labels(doctor, patient)
            try await opensWrappedFiles(doctor, other)
            let url = try await doctor.find("DocumentReference?patient=\(patient)").first?.at(
                "content.attachment.url")
            try await network[0].erase(patient: patient)
            #expect(try await doctor.get("/fhir/\(try #require(url))").status >= 404)
        }
    }

    private func opensWrappedFiles(_ doctor: TestPerson, _ other: TestPerson) async throws {
        let pdf = "%PDF-1.4"
        let packed = [
            "><thumbnail>AAAA</thumbnail>JVBERi0x\n LjQ", "compression='DF'>Uw1wcdM11DMBAA==",
            "compression='ZL'>eJxTDXBx0zXUMwEACC0BwA==",
            "compression='GZ'>H4sIAAAAAAACA1MNcHHTNdQzAQCiulnpCAAAAA==", "compression='DF'>AAAA",
            ">?", "mediaType='text/html'>PGI+",
        ].map { "xsi:type='ED' representation='B64' " + $0 }
        let media = packed.map {
            "<observationMedia ID='m'><value \($0)</value></observationMedia>"
        }
        let text = Sample.cda(
            media.joined(), Sample.result("<value \(packed[1])</value>"),
            text: "<renderMultiMedia referencedObject='m'/>"
        ).replacing("A-1", with: "W-1").replacing("Müller", with: "Roe").replacing(
            "1980", with: "1930")
        let patient = try await doctor.load(Array(text.utf8))
        let path = try await doctor.documentPath(patient)
        #expect(try await doctor.page(path).contains("</h2><a href=\"\(path)/files/6"))
        for (number, status) in [200, 200, 200, 200, 422, 422, 200, 200, 404].enumerated() {
            let reply = try await doctor.get("\(path)/files/\(number)")
            #expect(reply.status == status)
            #expect(status != 200 || reply.text == (number == 6 ? "<b>" : pdf))
        }
        #expect(try await other.get(path + "/files/0").status >= 403)
        #expect(try await doctor.find("Observation?patient=\(patient)").count == 1)
        let scan = text.replacing(
            /(?s)<structuredBody>.*<\/structuredBody>/,
            with: "<nonXMLBody><text \(packed[1])</text></nonXMLBody>")
        _ = try await doctor.load(Array(scan.utf8))
        let found = try await doctor.find("DocumentReference?contenttype=application/pdf")
        #expect(found.map { $0.items("content").last?.at("attachment.data") } == ["JVBERi0xLjQ="])
    }

    private func storesAndShows(_ doctor: TestPerson) async throws -> String {
        let text = """
            <paragraph onclick="x()">&lt;script>a <content styleCode="Bold">b</content> \
            <linkHtml href="javascript:x()">c</linkHtml><script>hidden()</script></paragraph>
            """
        let asthma = Sample.act(3, Sample.problem("195967001"))
        let first = Sample.cda(asthma, Sample.problem("1", "<subject/>"), text: text)
        let patient = try await doctor.load(Array(first.utf8))
        let path = try await doctor.documentPath(patient)
        let page = try await doctor.page(path)
        #expect(
            page.contains("<p>&lt;script&gt;a <b>b</b> c</p>") && page.contains("another person"))
        #expect(try await doctor.page("/patients/\(patient)").contains(path))
        let original =
            path.replacing("/documents/", with: "/records/DocumentReference/") + "/files/0"
        #expect(try await doctor.get(original).text == first)
        // A later document repeats the problem.
        #expect(try await doctor.load(Array(Sample.cda(asthma).utf8)) == patient)
        #expect(try await doctor.find("Condition?patient=\(patient)").count == 1)
        #expect(try await doctor.find("DocumentReference?patient=\(patient)").count == 2)
        return patient
    }

    /// Each entry that is left out is named, also if the whole file is one line.
    private func listsOmissions(_ doctor: TestPerson) async throws {
        func document(type: String) -> [UInt8] {
            let value = #"<value xsi:type="\#(type)" value="13" unit="g/dL"/>"#
            let nested = Sample.statement(14, #"<code code="1" displayName="Biopsy"/>"#)
            let text = Sample.cda(
                Sample.problem("44054006", "<entryRelationship>\(nested)</entryRelationship>"),
                Sample.result(value), Sample.result(value, at: "20240302"), "<remark/>")
            let other = text.replacing("A-1", with: "B-2").replacing("Zoë", with: "Ivo")
                .replacing("Müller", with: "Novak").replacing("19800214", with: "19510903")
            return Array(other.replacing("\n", with: "").utf8)
        }
        let reply = try await doctor.upload(document(type: "XX"))
        let patient = try #require(try reply.json.at("items.patient"))
        let page = try await doctor.page(doctor.documentPath(patient))
        for (number, reason) in zip(1..., ["it is nested", "the xsi:type", "the xsi:type"]) {
            let note = "entry \(number): the observation at line 1 is not mapped: \(reason)"
            #expect(reply.text.contains(note) && page.contains(note), "\(reply.text)")
        }
        #expect(page.contains("not imported (4)") && page.contains("Biopsy · Findings, entry 1"))
        #expect(!reply.text.contains("Biopsy") && !page.contains("The record lacks"))
        // A corrected copy adds only what was missing.
        _ = try await doctor.load(document(type: "PQ"))
        #expect(try await doctor.find("Observation?patient=\(patient)").count == 2)
        #expect(try await doctor.find("Condition?patient=\(patient)").count == 1)
    }

    /// An original has the label of an Encounter that an earlier summary brought.
    private func labelsRepeatedEncounters(_ doctor: TestPerson) async throws {
        let encounter = """
            {"resource":{"resourceType":"Encounter","status":"finished","class":{"code":"AMB"},
            "subject":{"reference":"Patient/p"},"reasonCode":[{"coding":[
            {"system":"http://snomed.info/sct","code":"86406008"}]}]}}
            """
        for date in ["2024-04-01", "2024-05-01"] {
            let summary = Sample.ips(encounter).replacing("2024-03-01", with: date)
                .replacing("P-1", with: "P-2")
            let reply = try await doctor.upload(Array(summary.utf8))
            let provenance = try await doctor.get(
                "/fhir/\(try #require(try reply.json.at("items.provenance")))")
            #expect(provenance.text.contains("Encounter/doc-"))
            // Whoever may read one of these two may read the original.
            let patient = try #require(try reply.json.at("items.patient"))
            let id = try await doctor.find(
                "DocumentReference?patient=\(patient)&_sort=-_lastUpdated"
            )
            .first?.at("id")
            for record in [provenance, try await doctor.get("/fhir/DocumentReference/\(id ?? "")")]
            {
                #expect(record.header("Cairn-Sensitivity") == "hiv", "\(date)")
            }
        }
        let changed = try await doctor.member.node.access.relabel(
            type: "Encounter", id: try await doctor.find("Encounter").first?.at("id") ?? "",
            as: Choice(names: ["hiv", "sdv"]), by: doctor.caller)
        let followers = changed.filter { $0.to.codes.contains("sdv") }.map(\.reference)
        #expect(followers.count { $0.hasPrefix("DocumentReference/") } == 2)
    }

    private func overwritesNothing(_ doctor: TestPerson) async throws {
        try await doctor.member.put("Patient", "p", #","gender":"male""#)
        try await doctor.member.put("Condition", "c", #","subject":{"reference":"Patient/p"}"#)
        let summary = Sample.ips(
            #"{"resource":{"resourceType":"Condition","id":"c","subject":{"reference":"Patient/p"}}}"#
        )
        let patient = try await doctor.load(Array(summary.utf8))
        #expect(patient != "p")
        #expect(try await doctor.get("/fhir/Condition/c").json.at("meta.versionId") == "1")
        let xml = try FHIRXML.xml(fromJSON: JSONDocument(parsing: Array(summary.utf8)).root)
        #expect(try await doctor.load(xml) == patient)
        #expect(try await doctor.find("Condition?patient=\(patient)").count == 1)
    }

    /// 0.4.0 stored the entries of a summary under their own ids.
    private func keepsEntriesOfAnEarlierRelease(_ doctor: TestPerson) async throws {
        let summary = Sample.ips(
            #"{"resource":{"resourceType":"Condition","id":"old","subject":{"reference":"Patient/p"}}}"#
        ).replacing("Patient/p", with: "Patient/old").replacing(#""id":"p""#, with: #""id":"old""#)
            .replacing("P-1", with: "P-9").replacing(#""status""#, with: #""id":"old","status""#)
        for entry in try JSONDocument(parsing: Array(summary.utf8)).root.items("entry") {
            let resource = try #require(entry["resource"])
            let path = "/fhir/\(resource["resourceType"]?.string ?? "")/old"
            let reply = try await doctor.send(
                "PUT", path, body: Array(resource.rawBytes), type: "application/fhir+json")
            #expect(reply.status == 201)
        }
        #expect(try await doctor.load(Array(summary.utf8)) == "old")
        #expect(try await doctor.find("Condition?patient=old").count == 1)
        #expect(try await doctor.find("DocumentReference?related=Condition/old").count == 1)
        _ = try await doctor.load(Array(summary.replacing("2024-03-01", with: "2025-01-01").utf8))
        #expect(try await doctor.find("Composition?patient=old").count == 2)
    }

    /// An original is as sensitive as its entries, and they are as restricted as it is.
    private func labels(_ doctor: TestPerson, _ patient: String) async throws {
        let header = "<confidentialityCode code='R'/>"
        for (document, query, label) in [
            (
                Sample.cda(Sample.problem("86406008")), "DocumentReference?_sort=-_lastUpdated",
                "hiv"
            ),
            (
                Sample.cda(Sample.problem("38341003"), header: header), "Condition?code=38341003",
                "r"
            ),
        ] {
            _ = try await doctor.load(Array(document.utf8))
            let found = try await doctor.find("\(query)&patient=\(patient)").first
            let path = "/fhir/\(found?.at("resourceType") ?? "")/\(found?.at("id") ?? "")"
            #expect(try await doctor.get(path).header("Cairn-Sensitivity") == label, "\(query)")
        }
    }

    private func refuses(_ doctor: TestPerson) async throws {
        let good = Sample.cda()
        let deep = String(repeating: "<a>", count: 200) + String(repeating: "</a>", count: 200)
        for (file, words) in [
            (String(good.dropLast(40)), "line 8"), (Sample.cda(text: deep), "nested deeper"),
            ("<!DOCTYPE ClinicalDocument [<!ENTITY e 'x'>]>" + good, "DOCTYPE"),
            (good.replacing("urn:hl7-org:v3", with: "urn:x"), "urn:hl7-org:v3"),
            (good.replacing("recordTarget", with: "x"), "recordTarget"),
            (String(Sample.ips().dropLast(2)), "JSON"),
            (Sample.ips().replacing(#""Patient/p""#, with: #""Patient/q""#), "Composition.subject"),
        ] {
            let reply = try await doctor.upload(Array(file.utf8))
            #expect(reply.status == 422 && reply.text.contains(words), "\(reply.text)")
        }
        _ = try await doctor.load(
            Array(good.replacing("19800214", with: "14.02.1980").utf8), expecting: "queued")
    }
}

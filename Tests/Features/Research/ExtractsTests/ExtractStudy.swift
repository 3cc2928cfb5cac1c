@testable import Extracts
import FHIR
import FeatureKit
import Foundation
import LedgerCore
@testable import NodeTestSupport
import RecordStore
import Studies
import StudiesContract
import SwiftProtobuf
import Testing

/// An approved study, and patients whose records say "secret" wherever text fits.
struct ExtractStudy {
    struct Extract {
        let archive: [UInt8]
        let files: [String: [UInt8]]

        var manifest: Manifest {
            get throws {
                try JSONDecoder().decode(Manifest.self, from: Data(files[Manifest.fileName] ?? []))
            }
        }

        func rows(_ table: String) throws -> [JSONView] {
            try #require(files[table + ".ndjson"]).split(separator: 0x0a).map {
                try JSONDocument(parsing: Array($0)).root
            }
        }
    }

    /// Further observations of the patient `secret-a`, which fill more than one page.
    static let samples = 12

    let network: TestNetwork
    let researcher: TestPerson
    let id: Identifier

    var hospital: TestMember { network[1] }
    var page: String { "/studies/\(id)/extracts" }

    init(_ network: TestNetwork) async throws {
        self.network = network
        researcher = try await network[0].enrol(.researcher)
        var terms = WireStudyTerms()
        terms.title = "Diabetes"
        terms.purpose = "To compare"
        terms.types = ["Condition", "MedicationRequest", "Observation", "Patient"]
        terms.untilMs = network.nowMs + 86_400_000
        terms.budget = 1_000
        terms.members = network.members.map(\.id).sorted().map { $0.bytes.field }
        let proposal = try await researcher.stamp(
            "studies", StudyContractCommand.propose(terms).bytes)
        id = try #require(StudyContract.id(proposedIn: proposal))
        try await network.agree()
        let homes = [["secret-home"], ["secret-a", "secret-b", "secret-out"]]
        for (member, patients) in zip(network.members, homes) {
            try await member.administrator.stamp(
                "studies", StudyContractCommand.decide(id, approves: true).bytes)
            let entries = patients.flatMap(Self.resources).map { type, id, members in
                #"{"resource":{"resourceType":"\#(type)","id":"\#(id)",\#(members)},"#
                    + #""request":{"method":"PUT","url":"\#(type)/\#(id)"}}"#
            }
            let reply = try await member.administrator.post(
                "/fhir",
                json: #"{"resourceType":"Bundle","type":"transaction","entry":["#
                    + entries.joined(separator: ",") + "]}")
            try #require(reply.status == 200, "\(reply.text)")
            try await record(.yes, patients.filter { $0 != "secret-out" }, at: member)
        }
        try await network.agree()
    }

    private static func resources(of id: String) -> [(String, String, String)] {
        func code(_ system: String, _ code: String) -> String {
            #""code":{"text":"Secret","coding":[{"system":"urn:secret","code":"secret"},"#
                + #"{"system":"\#(system)","version":"secret","code":"\#(code)","display":"Secret"}]}"#
        }
        func part(_ loinc: String) -> String {
            #"{\#(code("http://loinc.org", loinc)),"valueQuantity":{"value":-1.5,"unit":"secret"}}"#
        }
        let about = """
            "subject":{"reference":"Patient/\(id)","display":"Secret"},"note":[{"text":"Secret"}],
            "meta":{"profile":["urn:secret"]},"identifier":[{"value":"secret"}],
            "extension":[{"url":"urn:secret","valueCode":"secret"}]
            """
        let patient = """
            "name":[{"family":"Secret"}],"gender":"female","birthDate":"1980-05-06",
            "text":{"status":"generated","div":"<div xmlns='http://www.w3.org/1999/xhtml'>Secret</div>"},
            "address":[{"use":"old","state":"Secret"},{"city":"Secret","state":"MA"}],
            "contact":[{"address":{"state":"Secret"}}],"photo":[{"title":"Secret"}],
            "extension":[{"url":"\(Deidentifier.usCore)race","extension":[
              {"url":"text","valueString":"Secret"},{"url":"ombCategory","valueCoding":
                {"system":"urn:oid:2.16.840.1.113883.6.238","code":"2028-9"}}]}]
            """
        let icd = "http://hl7.org/fhir/sid/icd-10-cm"
        let panel = #"\#(about),"status":"final",\#(code("http://loinc.org", "85354-9"))"#
        let ranges = Array(repeating: #"{"low":{"value":1,"unit":"mg"}}"#, count: 600)
        let sample = panel + #","referenceRange":[\#(ranges.joined(separator: ","))]"#
        let request = """
            \(about),"status":"active","intent":"order","medicationReference":{"reference":"#secret"},
            "dosageInstruction":[{"text":"Secret"}],"contained":[{"resourceType":"Medication",
            "id":"secret",\(code("http://www.nlm.nih.gov/research/umls/rxnorm", "860975"))}]
            """
        let pressure = """
            \(panel),"effectiveDateTime":"2020-03-11T09:00:00-05:00",
            "component":[\(part("8480-6")),\(part("8462-4"))]
            """
        return [
            ("Patient", id, patient), ("MedicationRequest", id, request),
            ("Condition", id, #"\#(about),\#(code(icd, "E11.9")),"onsetDateTime":"2020-03-01""#),
            ("Condition", id + "-hiv", about + "," + code(icd, "B20")),
            ("Observation", id, pressure),
        ] + (0..<(id == "secret-a" ? samples : 0)).map { ("Observation", "secret-\($0)", sample) }
    }

    func record(_ answer: ResearchAnswer, _ patients: [String], at member: TestMember) async throws
    {
        let subjects = try patients.compactMap {
            try member.node.records.index.found(type: "Patient", fhirID: $0)?.data.subject
        }
        try await member.node.studies.record(
            answer, subjects: subjects, study: nil, by: member.administrator.id)
    }

    func allow(_ isAllowed: Bool, at member: TestMember) async throws {
        let reply = try await member.administrator.post(
            "/api/v1/extract-permits", json: #"{"study":"Diabetes","allowed":\#(isAllowed)}"#)
        try #require(reply.status == 200, "\(reply.text)")
    }

    func send(_ members: String = "") async throws -> TestReply {
        try await researcher.post(ExtractsFeature.extractsPath, json: "{\(members)}")
    }

    func extract(_ members: String = #""format":"ndjson""#) async throws -> Extract {
        let reply = try await send(members)
        try #require(reply.status == 200, "\(reply.text)")
        let files = ZipArchive.files(in: reply.bytes).map { ($0.name, $0.bytes) }
        return Extract(archive: reply.bytes, files: Dictionary(uniqueKeysWithValues: files))
    }
}

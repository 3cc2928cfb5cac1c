import FHIR
import Foundation
import LedgerCore
import TestSupport
import Testing

@testable import NodeTestSupport
@testable import Profiles

@Suite(.features, .enabled(if: SharedData.isPresent, "\(SharedData.absence)"))
struct PublishedPackageTests {
    private static let examples = Result {
        try (Published.usCore.get().examples + Published.ips.get().examples)
            .map { try JSONDocument(input: $0).root }
    }

    /// With snapshots, and with differentials alone.
    private static let libraries = Result {
        let bare = try [Published.usCore, Published.ips].map { published in
            var package = try published.get()
            package.resources = try package.resources.map {
                try $0.setting(["snapshot": nil]).parsed()
            }
            return package
        }
        return try [Published.library.get(), ProfileLibrary(bare)]
    }

    @Test func examplesPass() throws {
        #expect(try Self.examples.get().count > 200)
        for library in try Self.libraries.get() {
            for example in try Self.examples.get() {
                let isSummary = example["type"]?.string == "document"
                let found =
                    try isSummary
                    ? library.findings(example, "Bundle-uv-ips") : library.findings(example)
                #expect(found.errors == [], "\(example["id"]?.string ?? "")")
            }
        }
    }

    @Test(arguments: [
        ("Patient/example", #""gender":"#, #""language":"#, "Patient.gender"),
        ("Patient/example", #""url":"text""#, #""url":"txt""#, "Slice 'text' is required"),
        ("Observation/blood-pressure", "8480-6", "8480-7", "Slice 'systolic' is required"),
        ("Observation/blood-pressure", "mm[Hg]", "kPa", "component[0].value.ofType(Quantity).code"),
        ("Observation/blood-pressure", "vital-signs", "exam", "Slice 'VSCat' is required"),
        ("Observation/blood-pressure", "Patient/", "Group/", "must be Patient"),
        ("Practitioner/practitioner-1", #"npi","value":"9"#, #"npi","value":"8"#, "us-core-17"),
        ("Bundle/IPS-examples-Bundle-01", "48765-2", "48765-3", "'sectionAllergies' is required"),
        ("Bundle/IPS-examples-Bundle-01", "birthDate", "deceasedDateTime", "resource.birthDate"),
    ])
    func damageIsFound(name: String, old: String, new: String, words: String) throws {
        let example = try #require(
            try Self.examples.get().first {
                "\($0.resourceType ?? "")/\($0.at("id") ?? "")" == name
            })
        let text = String(decoding: JSONValue(copying: example).bytes, as: UTF8.self)
        let damaged = try JSONDocument(parsing: text.replacing(old, with: new)).root
        for library in try Self.libraries.get() {
            let errors = try library.findings(
                damaged, example.at("meta.profile") ?? "Bundle-uv-ips"
            )
            .errors
            #expect(errors.contains { $0.contains(words) }, "\(errors)")
        }
    }

    @Test func summariesConformToIPS() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let doctor = network[0].administrator
            let subject = "subject:{reference:'Patient/p'}"
            let patient = "patient:{reference:'Patient/p'}"
            for (type, id, members) in [
                ("Patient", "empty", "active:true"), ("Patient", "p", "active:true"),
                ("Condition", "a", subject), ("AllergyIntolerance", "a", patient),
                ("Device", "a", patient), ("Procedure", "a", "status:'completed',\(subject)"),
            ] {
                let body = expanded("{resourceType:'\(type)',id:'\(id)',\(members)}")
                #expect(try await doctor.put("/fhir/\(type)/\(id)", json: body).status == 201)
            }
            let files = SharedData.files("synthea-r4")
            let smallest = try files.dropFirst(2).map(SharedData.bytes).min { $0.count < $1.count }
            for bundle in try files.prefix(2).map(SharedData.bytes) + [#require(smallest)] {
                let body = String(decoding: bundle, as: UTF8.self)
                #expect(try await doctor.post("/fhir", json: body).status == 200)
            }
            let patients = try await doctor.find("Patient").compactMap { $0.at("id") }
            #expect(patients.count == 3)
            // A clerk's role hides the required sections.
            let clerk = try await network[0].enrol(.registrationClerk)
            for (reader, id) in patients.map({ (doctor, $0) }) + [(clerk, "p")] {
                let summary = try await reader.get("/fhir/Patient/\(id)/$summary").json
                let errors = try Published.library.get().findings(summary, "Bundle-uv-ips").errors
                #expect(errors == [])
            }
        }
    }
}

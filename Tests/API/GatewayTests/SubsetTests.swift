import FHIR
import Foundation
import Testing

/// `_summary` and `_elements` on each route that takes them.
@Suite(.serialized, .sharedServer) struct SubsetTests {
    private static let patient =
        #","gender":"female","birthDate":"1980","maritalStatus":{"text":"single"}"#

    /// A resource's members, without those that every subset has.
    private func members(_ resource: Any?) -> [String] {
        let keys = (resource as? [String: Any]).map { Set($0.keys) } ?? []
        return keys.subtracting(["resourceType", "id", "meta"]).sorted()
    }

    @Test func readsAndBatchesReturnSubsets() async throws {
        let server = try SharedServer.server
        try await server.put("Patient/read", Self.patient)
        let cases = [
            ("Patient/read?_summary=true", ["birthDate", "gender"]),
            ("Patient/read?_summary=false", ["birthDate", "gender", "maritalStatus"]),
            ("Patient/read/_history/1?_elements=gender", ["gender"]),
        ]
        let batch = try await server.bundle(
            "batch", (cases.map(\.0) + ["Patient/read?_summary=count"]).map { ("GET \($0)", nil) })
        #expect(batch.entryStatuses == [200, 200, 200, 400])
        for ((path, expected), entry) in zip(cases, batch.bundleEntries) {
            let answer = try await server.send("GET", "/fhir/\(path)")
            #expect(members(answer.json) == expected, "\(path)")
            #expect(members(entry["resource"]) == expected, "\(path)")
            #expect(answer.text.contains("SUBSETTED") == (expected.count < 3), "\(path)")
            #expect(answer.headers["etag"] == #"W/"1""#)
        }
        let refused = try await server.send("GET", "/fhir/Patient/read?_summary=count")
        #expect(refused.status == 400 && refused.isOutcome)
        let xml = try await server.send("GET", "/fhir/Patient/read?_elements=gender&_format=xml")
        #expect(xml.text.contains("<gender ") && !xml.text.contains("birthDate"), "\(xml.text)")
    }

    @Test(arguments: [
        ("_elements=gender", [["gender"], ["address", "name"]]),
        ("_summary=true", [["birthDate", "gender", "managingOrganization"], ["name"]]),
    ])
    func elementsApplyToMatchesAndSummariesAlsoToIncludes(
        parameter: String, expected: [[String]]
    ) async throws {
        let server = try SharedServer.server
        try await server.put("Organization/o", #","name":"O","address":[{"city":"C"}]"#)
        try await server.put(
            "Patient/found",
            Self.patient + #","managingOrganization":{"reference":"Organization/o"}"#)
        let path = "Patient?_id=found&_include=Patient:organization&\(parameter)"
        let batch = try await server.bundle("batch", [("GET \(path)", nil)])
        for bundle in [
            try await server.send("GET", "/fhir/\(path)").json,
            batch.bundleEntries.first?["resource"] as? [String: Any] ?? [:],
        ] {
            let entries = bundle["entry"] as? [[String: Any]] ?? []
            #expect(entries.map { members($0["resource"]) } == expected)
        }
    }

    @Test func theSummaryOfABinaryHasNoData() async throws {
        let server = try SharedServer.server
        try await server.put("Binary/resource", #","contentType":"text/plain","data":"AQ==""#)
        _ = try await server.send(
            "PUT", "/fhir/Binary/file", headers: [("content-type", "text/plain")], body: [1])
        for id in ["resource", "file"] {
            let summary = try await server.send("GET", "/fhir/Binary/\(id)?_summary=true")
            #expect(members(summary.json) == ["contentType"], "\(summary.text)")
            let data = try await server.send(
                "GET", "/fhir/Binary/\(id)?_elements=data&_format=json")
            #expect(data.json["data"] as? String == "AQ==", "\(data.text)")
        }
    }

    @Test func aSubsetThatIsWrittenBackKeepsItsTagAndTheEarlierVersion() async throws {
        let server = try SharedServer.server
        try await server.put("Patient/back", Self.patient)
        let part = try await server.send("GET", "/fhir/Patient/back?_elements=gender")
        let written = try await server.send("PUT", "/fhir/Patient/back", json: part.text)
        #expect(written.status == 200 && written.text.contains("SUBSETTED"))
        let earlier = try await server.send("GET", "/fhir/Patient/back/_history/1")
        #expect(members(earlier.json).count == 3)
    }
}

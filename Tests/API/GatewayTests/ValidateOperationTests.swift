import FHIR
import FHIRAPI
import Foundation
import TestSupport
import Testing

@Suite(.sharedServer) struct ValidateOperationTests {
    private static func errors(_ outcome: JSONView) -> [String] {
        outcome.items("issue").filter { ["error", "fatal"].contains($0["severity"]?.string) }
            .compactMap { $0["diagnostics"]?.string }
    }

    @Test func findingsComeWithStatus200AndWritesStayLenient() async throws {
        let server = try SharedServer.server
        let plain = #"{"resourceType":"Patient","id":"p"}"#
        let contact = #"{"resourceType":"Patient","id":"p","contact":[{"gender":"male"}]}"#
        func wrapped(_ resource: String) -> String {
            #"{"resourceType":"Parameters","#
                + #""parameter":[{"name":"resource","resource":\#(resource)}]}"#
        }
        try await server.store([contact])
        for (path, body, words) in [
            ("Patient/$validate", plain, nil), ("Patient/$validate", wrapped(plain), nil),
            ("Parameters/$validate", #"{"resourceType":"Parameters"}"#, nil),
            ("Patient/p/$validate?mode=delete", nil, nil),
            ("Patient/p/$validate?mode=update", plain, nil),
            ("Patient/$validate", wrapped(contact), "pat-1"), ("Patient/p/$validate", nil, "pat-1"),
            ("Patient/q/$validate?mode=update", plain, "id of its URL"),
            ("Observation/$validate", plain, "expects Observation"),
            (
                "Patient/$validate",
                #"{"resourceType":"Patient","extension":[{"url":"urn:cairn:b"}]}"#,
                "ext-1"
            ),
            ("Patient/$validate", "{", "JSON"),
        ] as [(String, String?, String?)] {
            let errors = Self.errors(try await server.invoke(path, body))
            #expect(errors.count == (words == nil ? 0 : 1), "\(path): \(errors)")
            #expect(errors.allSatisfy { $0.contains(words ?? "") }, "\(path): \(errors)")
        }
        try await server.expectRefusals([
            ("Patient/p/$validate?profile=urn:other", 400, "unknown profile"),
            ("Patient/p/$validate?mode=create", 400, "no resource"),
            ("Patient/p/$validate?mode=guess", 400, "mode must be"),
            ("Patient/q/$validate", 404, "Patient"),
        ])
    }

    @Test(arguments: [
        (#""name":[{"id":"a","text":"x"},{"id":"a","text":"y"}]"#, "same id"),
        (#""identifier":[{"system":"mrn"}]"#, "absolute URI"),
        (#""identifier":[{"system":"urn:oid:1.x"}]"#, "urn:oid:"),
        (#""identifier":[{"system":"urn:uuid:1"}]"#, "UUID"),
        (#""extension":[{"url":"a","valueString":"x"}]"#, "must be absolute"),
        (#""generalPractitioner":[{"type":"Practitioner","reference":"Organization/1"}]"#, "type"),
        (
            #""extension":[{"url":"urn:cairn:b","valueQuantity":"#
                + #"{"system":"http://unitsofmeasure.org","code":"mmHg"}}]"#, "UCUM"
        ),
    ])
    func rulesInProseAreChecked(members: String, words: String) async throws {
        let patient = #"{"resourceType":"Patient",\#(members)}"#
        let bundle =
            #"{"resourceType":"Bundle","type":"collection","entry":[{"resource":\#(patient)},"#
            + #"{"fullUrl":"p","resource":{"resourceType":"Patient"}}]}"#
        let found = try await SharedServer.server.invoke("Bundle/$validate", bundle).items("issue")
            .compactMap { $0["diagnostics"]?.string }.filter { !$0.contains("dom-6") }
        try #require(found.count == 2, "\(found)")
        #expect(found[0].contains("fullUrl") && found[1].contains(words), "\(found)")
    }

    /// Cases on which `$validate` and HL7's validator disagree, and why.
    private static let exceptions: [String: String] = [
        "bundle-id-collection.json": "a wrong display in CVX, which is not installed",
        "pat-security-bad-string.json": "invalid only with that validator's option security-checks",
    ]

    @Test(.enabled(if: SharedData.isPresent, "\(SharedData.absence)"))
    func verdictsAgreeWithTheReferenceValidator() async throws {
        let server = try SharedServer.server
        let folder = try #require(SharedData.root).appendingPathComponent("vectors/validation")
        for vector in try JSONView.shared("vectors/validation/cases.json").elements {
            let file = try #require(vector["file"]?.string)
            let body = try SharedData.bytes(folder.appendingPathComponent(file))
            let isXML = file.hasSuffix(".xml")
            let pattern = isXML ? #"<([A-Z]\w+)[^>]*xmlns"# : #""resourceType"\s*:\s*"(\w+)""#
            let match = String(decoding: body, as: UTF8.self).firstMatch(of: try Regex(pattern))
            let stated = (try? JSONDocument(input: body))?.root["resourceType"]?.string
            let type = try #require(stated ?? match?[1].substring.map(String.init), "\(file)")
            let answer = try await server.send(
                "POST", "/fhir/\(type)/$validate?_format=json",
                headers: [("content-type", "application/fhir+" + (isXML ? "xml" : "json"))],
                body: body)
            #expect(answer.status == 200, "\(file)")
            let errors = Self.errors(try JSONDocument(parsing: answer.body).root)
            let agrees = errors.isEmpty == (vector["errors"]?.numberText == "0")
            #expect(agrees == (Self.exceptions[file] == nil), "\(file): \(errors.prefix(3))")
        }
    }
}

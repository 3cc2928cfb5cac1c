import CairnKit
import Foundation
import Testing

@testable import FHIR
@testable import NodeTestSupport

/// Every way to read a resource gives what was stored, and writing that back changes nothing.
@Suite(.features) struct OneAnswerTests {
    /// These are not stored as they are sent: they configure the node, are computed, or are files.
    private static let otherTypes: Set = [
        "AuditEvent", "Binary", "Consent", "Parameters", "Subscription",
    ]

    private static let primitives = [
        "boolean": "true", "date": #""2020-02-03""#, "dateTime": #""2020-02-03""#,
        "decimal": "1.50",
        "instant": #""2020-02-03T04:05:06Z""#, "integer": "1", "positiveInt": "1",
        "unsignedInt": "1", "uri": #""urn:example:1""#, "url": #""https://example.org/""#,
        "canonical": #""urn:example:1""#, "base64Binary": #""AAAA""#,
    ]

    /// The members that a type requires, with plain values.
    private func requiredMembers(of type: TypeDefinition) -> [String] {
        let all = FHIRDefinitions.shared
        var groups = Set<UInt8>()
        return all.elements[type.elements].filter {
            type.required.contains($0.group) && groups.insert($0.group).inserted
        }.map { element in
            let value = value(of: element)
            return #""\#(all.symbols.text(element.symbol))":"#
                + (element.isList ? "[\(value)]" : value)
        }
    }

    private func value(of element: ElementDefinition) -> String {
        let all = FHIRDefinitions.shared
        let type = all.types[Int(element.type)]
        let bound = element.valueSet.flatMap { all.codes(ofValueSet: all.valueSets[Int($0)].url) }?
            .min { $0.key < $1.key }
        let code = bound.flatMap { $0.value.contains("active") ? "active" : $0.value.min() }
        guard type.primitive == nil else {
            return Self.primitives[type.name] ?? #""\#(code ?? "x")""#
        }
        if let bound, let code, type.name == "CodeableConcept" {
            return #"{"coding":[{"system":"\#(bound.key)","code":"\#(code)"}]}"#
        }
        let marked = #""extension":[{"url":"urn:example:mark","valueString":"x"}]"#
        return "{" + (requiredMembers(of: type) + [marked]).joined(separator: ",") + "}"
    }

    /// One resource of each type, and a prescription with a severe alert.
    private var resources: [(type: String, id: String, members: String)] {
        let patient = #"{"reference":"Patient/plain"}"#
        let plain = FHIRDefinitions.shared.types.filter {
            $0.isResource && !Self.otherTypes.contains($0.name)
        }
        return plain.map { ($0.name, "plain", requiredMembers(of: $0).map { "," + $0 }.joined()) }
            + [
                (
                    "AllergyIntolerance", "alert",
                    #","patient":\#(patient),"code":{"text":"Penicillin"}"#
                ),
                (
                    "MedicationRequest", "alert",
                    #","status":"active","intent":"order","subject":\#(patient),"#
                        + #""medicationCodeableConcept":{"text":"Amoxicillin"}"#
                ),
            ]
    }

    private func content(_ resource: JSONView?, withMeta: Bool = true) throws -> Data {
        let bytes = Data(try #require(resource).rawBytes)
        var object = try #require(try JSONSerialization.jsonObject(with: bytes) as? [String: Any])
        if !withMeta { object["meta"] = nil }
        return try JSONSerialization.data(withJSONObject: object, options: .sortedKeys)
    }

    private func export(as reader: TestPerson) async throws -> [String: Data] {
        let started = try await reader.get("/fhir/$export", headers: ["Prefer": "respond-async"])
        let status = try #require(started.header("content-location"), "\(started.text)")
        var lines = [String: Data]()
        for file in try await reader.wait(status, for: "output").json.items("output") {
            for line in try await reader.get(#require(file.at("url"))).text.split(separator: "\n") {
                let json = try JSONDocument(parsing: Array(line.utf8)).root
                lines["\(json.resourceType ?? "")/\(json.at("id") ?? "")"] = try content(json)
            }
        }
        return lines
    }

    private func viewedStatus(_ type: String, _ id: String, as reader: TestPerson) async throws
        -> String?
    {
        let view =
            #"{"resourceType":"ViewDefinition","resource":"\#(type)","select":[{"column":["#
            + #"{"name":"id","path":"id"},{"name":"status","path":"status"}]}]}"#
        let query = view.addingPercentEncoding(withAllowedCharacters: .alphanumerics) ?? ""
        let rows = try await reader.get(
            "/fhir/ViewDefinition/$run?_format=json&viewResource=" + query)
        return try rows.json.elements.first { $0.at("id") == id }?.at("status")
    }

    @Test func everyWayToReadGivesWhatWasStored() async throws {
        try await TestNetwork.with(["Clinic"]) { net in
            let doctor = net[0].administrator
            var stored = [(type: String, id: String, json: String)]()
            for (type, id, members) in resources {
                let json = #"{"resourceType":"\#(type)","id":"\#(id)"\#(members)}"#
                let reply = try await doctor.put("/fhir/\(type)/\(id)", json: json)
                #expect(reply.status == 201, "\(type): \(reply.text)")
                if reply.status == 201 { stored.append((type, id, json)) }
            }
            #expect(try await doctor.find("DetectedIssue?patient=plain").count == 1)
            let exported = try await export(as: doctor)
            for (type, id, json) in stored {
                let path = "/fhir/\(type)/\(id)"
                let read = try await doctor.get(path)
                let sent = try JSONDocument(parsing: Array(json.utf8)).root
                let answers = try await [
                    content(read.json), content(doctor.get(path + "/_history/1").json),
                    content(doctor.get(path + "/_history").json["entry"]?.first?["resource"]),
                    content(doctor.find("\(type)?_id=\(id)").first), exported["\(type)/\(id)"],
                ]
                #expect(Set(answers).count == 1, "\(path)")
                #expect(try content(read.json, withMeta: false) == content(sent), "\(path)")
                if let status = sent["status"]?.string {
                    #expect(try await viewedStatus(type, id, as: doctor) == status, "\(path)")
                }
                let again = try await doctor.put(path, json: read.text)
                #expect(try content(again.json, withMeta: false) == content(sent), "\(path)")
            }
        }
    }
}

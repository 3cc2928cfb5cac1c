import FHIR
import FHIRPath
import FHIRSearch
import Foundation
import Testing

/// The CapabilityStatement says what the routes do.
@Suite struct CapabilityTests {
    @Test func itListsTheInteractionsOfTheServer() async throws {
        try await TestServer.with { server in
            let body = try await server.send("GET", "/fhir/metadata").body
            let root = try JSONDocument(parsing: body).root
            let issues = ResourceValidator().validate(root, expectedType: "CapabilityStatement")
            #expect(issues.isEmpty, "\(issues)")
            #expect(
                root["patchFormat"]?.elements.contains { $0.string == JSONPatch.mediaType } == true)
            let rest = try #require(root["rest"]?.elements.first { _ in true })
            func codes(_ view: JSONView?) -> [String] {
                view?["interaction"]?.elements.compactMap { $0["code"]?.string } ?? []
            }
            func resource(_ type: String) -> JSONView? {
                rest["resource"]?.elements.first { $0["type"]?.string == type }
            }
            #expect(codes(rest) == ["transaction", "batch", "history-system", "search-system"])
            #expect(
                codes(resource("Subscription")) == [
                    "create", "read", "update", "delete", "search-type",
                ])
            #expect(
                codes(resource("Patient")) == [
                    "create", "read", "vread", "update", "patch", "delete", "history-instance",
                    "history-type", "search-type",
                ])
            #expect(resource("Patient")?["conditionalUpdate"]?.bool == true)
            #expect(resource("Patient")?["conditionalDelete"]?.string == "single")

            func texts(_ list: JSONView?, _ name: String? = nil) -> [String] {
                list?.elements.compactMap { item in (name.flatMap { item[$0] } ?? item).string }
                    ?? []
            }
            let parameters = resource("Patient")?["searchParam"]
            #expect(Set(texts(parameters, "name")).isSuperset(of: ["_id", "family", "phonetic"]))
            #expect(
                texts(parameters, "definition")
                    .contains("http://hl7.org/fhir/SearchParameter/individual-family"))
            #expect(Set(texts(rest["searchParam"], "name")).isSuperset(of: ["_tag", "_content"]))
            let includes = texts(resource("Patient")?["searchInclude"])
            let reverse = Set(texts(resource("Patient")?["searchRevInclude"]))
            #expect(includes.contains("Patient:organization"))
            #expect(reverse.isSuperset(of: ["Observation:subject", "Provenance:target"]))
            #expect(texts(rest["compartment"]).count == 5)
            #expect(texts(rest["compartment"]).last?.hasSuffix("/relatedPerson") == true)
            #expect(body.count < 600_000)
            let part = try await server.send("GET", "/fhir/metadata?_elements=fhirVersion")
            #expect(part.json["fhirVersion"] != nil && part.json["rest"] == nil)
        }
    }

    @Test(arguments: [true, false])
    func itListsACustomParameterOnceItIsIndexed(isIndexed: Bool) throws {
        var known = SearchParameters.standard
        known.add(
            SearchParameter(
                code: "eyes", kind: .token,
                expression: try FHIRPathExpression("extension('urn:e')"),
                entryName: "custom/eyes", url: "urn:eyes"),
            to: "Patient", isIndexed: isIndexed)
        let json = CapabilityStatement.json(
            baseURL: "http://x/fhir", softwareVersion: "1", dateMs: 0, routes: RESTRoutes([]),
            search: known.capabilities(of: ["Patient"]))
        let entry = #"{"name":"eyes","definition":"urn:eyes","type":"token"}"#
        #expect(String(decoding: json, as: UTF8.self).contains(entry) == isIndexed)
    }

    @Test func itListsEachOperationOnceWithItsDefinition() throws {
        let paths = [
            "$export", "Patient/$export", "Group/{id}/$export", "Patient/{id}/$everything",
            "Patient/{id}/$summary", "{type}/$validate", "{type}/{id}/$validate",
        ]
        let json = CapabilityStatement.json(
            baseURL: "http://x/fhir", softwareVersion: "1", dateMs: 0,
            routes: RESTRoutes(paths.flatMap { [("GET", $0), ("POST", $0)] }))
        let rest = try #require(
            try JSONDocument(parsing: json).root["rest"]?.elements.first { _ in true })
        let validate = "OperationDefinition/Resource-validate"
        let bulk = "uv/bulkdata/OperationDefinition/"
        for (type, definitions) in [
            (nil, [bulk + "export"]), ("Group", [bulk + "group-export", validate]),
            ("Basic", [validate]),
            (
                "Patient",
                [
                    bulk + "patient-export", "OperationDefinition/Patient-everything",
                    "uv/ips/OperationDefinition/summary", validate,
                ]
            ),
        ] as [(String?, [String])] {
            let owner = rest["resource"]?.elements.first { $0["type"]?.string == type } ?? rest
            let found = owner["operation"]?.elements.compactMap { $0["definition"]?.string }
            #expect(found == definitions.map { "http://hl7.org/fhir/" + $0 })
        }
    }
}

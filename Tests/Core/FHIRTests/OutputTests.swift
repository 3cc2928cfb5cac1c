import FHIR
import Testing

@Suite struct OutputTests {
    private func expectValid(_ bytes: [UInt8], _ type: String) throws -> JSONView {
        #expect(ResourceValidator().validate(bytes: bytes, expectedType: type) == [])
        return try JSONDocument(parsing: bytes).root
    }

    @Test func outcomesAreValidFHIR() throws {
        let root = try expectValid(
            OperationOutcome.json([
                FHIR.Issue(.required, at: "Patient.name", "x \"y\""),
                FHIR.Issue(.codeInvalid, severity: .warning, "z"),
            ]), "OperationOutcome")
        #expect(root["issue"]?.elements.map { $0["code"]?.string } == ["required", "code-invalid"])
        _ = try expectValid(OperationOutcome.json([]), "OperationOutcome")
    }

    @Test(arguments: [
        FHIR.Issue.Code.structure, .invalid, .required, .value, .invariant, .codeInvalid, .tooLong,
        .tooCostly, .notFound, .deleted, .duplicate, .conflict, .forbidden, .login, .throttled,
        .exception, .informational, .multipleMatches, .notSupported, .businessRule, .processing,
        .security, .timeout, .transient, .unknown, .expired, .suppressed,
    ])
    func everyIssueCodeIsOfFHIR(_ code: FHIR.Issue.Code) throws {
        _ = try expectValid(OperationOutcome.json([FHIR.Issue(code, "x")]), "OperationOutcome")
    }

    @Test func bundlesAreValidFHIR() throws {
        var search = BundleWriter(
            .searchset, id: "b", lastUpdatedMs: 0, total: 2, selfLink: "http://x/Patient?a=\"",
            nextLink: "http://x/next")
        let patient = Array(#"{"resourceType":"Patient","id":"1"}"#.utf8)
        search.append(.init(fullUrl: "http://x/Patient/1", resource: patient, searchMode: .match))
        search.append(.init(resource: OperationOutcome.json([]), searchMode: .outcome))
        let root = try expectValid(search.finish(), "Bundle")
        #expect(root["total"]?.numberText == "2")
        #expect(
            root["entry"]?.elements.map { $0["search"]?["mode"]?.string } == ["match", "outcome"])
        var response = BundleWriter(.transactionResponse)
        response.append(
            .init(
                fullUrl: "urn:uuid:1",
                response: .init(
                    status: "201 Created", location: "Patient/1/_history/1", etag: "W/\"1\"",
                    lastModifiedMs: 0, outcome: OperationOutcome.json([]))))
        _ = try expectValid(response.finish(), "Bundle")
        var history = BundleWriter(.history, total: 1)
        history.append(
            .init(
                fullUrl: "http://x/Patient/1", request: .init(method: .delete, url: "Patient/1"),
                response: .init(status: "204")))
        _ = try expectValid(history.finish(), "Bundle")
        let empty = try expectValid(BundleWriter(.searchset, total: 0).finish(), "Bundle")
        #expect(empty["entry"] == nil)
    }

    private static let routes = RESTRoutes(
        ["{type}/{id}", "Subscription/{id}/$status", "Subscription/{id}/$events"].map {
            ("GET", $0)
        })

    @Test func capabilityStatementNamesEveryType() throws {
        let root = try expectValid(
            CapabilityStatement.json(
                baseURL: "http://x/fhir", softwareVersion: "1.0", dateMs: 0, routes: Self.routes),
            "CapabilityStatement")
        let resources = try #require(root["rest"]?.elements.first { _ in true }?["resource"])
        let types = resources.elements.compactMap { $0["type"]?.string }
        #expect(types == FHIRDefinitions.shared.resourceTypes)
        #expect(types.count == 146)
        for resource in resources.elements {
            #expect(resource["referencePolicy"]?.elements.map(\.string) == ["literal", "logical"])
            #expect(resource["conditionalUpdate"]?.bool == false)
            #expect(resource["conditionalDelete"]?.string == "not-supported")
        }
        let binary = try #require(resources.elements.first { $0["type"]?.string == "Binary" })
        #expect(binary["documentation"]?.string?.contains("If-None-Exist") == true)
        let rest = root["rest"]?.elements.first { _ in true }
        #expect(
            rest?["documentation"]?.string?.contains("the day as the resource wrote it") == true)
        let security = rest?["security"]
        #expect(security?["cors"]?.bool == true)
        #expect(security?["service"] == nil && security?["extension"] == nil)
        let signingIn = try expectValid(
            CapabilityStatement.json(
                baseURL: "http://x/fhir", softwareVersion: "1.0", dateMs: 0, routes: Self.routes,
                signIn: "http://x/oauth"),
            "CapabilityStatement")
        let offered = signingIn["rest"]?.elements.first { _ in true }?["security"]
        // Where clients look that do not read `.well-known`.
        let places = offered?["extension"]?.elements.first { _ in true }?["extension"]?.elements
            .compactMap { $0["valueUri"]?.string }
        #expect(
            places == ["authorize", "token", "introspect", "revoke"].map { "http://x/oauth/\($0)" })
        let service = offered?["service"]
        #expect(
            service?.elements.first { _ in true }?["coding"]?.elements.first { _ in true }?["code"]?
                .string == "SMART-on-FHIR")
        #expect(security?["description"]?.string?.contains("bearer token") == true)
    }

    /// Clients of HL7's backport look there for what they can be told of.
    @Test func capabilityStatementNamesTopics() throws {
        let root = try expectValid(
            CapabilityStatement.json(
                baseURL: "http://x/fhir", softwareVersion: "1.0", dateMs: 0, routes: Self.routes,
                topics: ["urn:x:one", "urn:x:two"]),
            "CapabilityStatement")
        let rest = try #require(root["rest"]?.elements.first { _ in true })
        let found = rest["resource"]?.elements.first { $0["type"]?.string == "Subscription" }
        let subscription = try #require(found)
        let topics = subscription["extension"]?.elements.compactMap { $0["valueCanonical"]?.string }
        #expect(topics == ["urn:x:one", "urn:x:two"])
        let operations = subscription["operation"]?.elements.compactMap { $0["name"]?.string }
        #expect(operations == ["status", "events"])
    }
}

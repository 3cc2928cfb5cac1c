import FHIR
import FHIRPath
import Foundation
import TestSupport
import Testing

/// The expressions of the R4 definitions, on HL7's examples.
@Suite(.enabled(if: SharedData.isPresent, Comment(rawValue: SharedData.absence)))
struct DefinitionTests {
    private func resources(_ file: String) throws -> [JSONView] {
        let url = try #require(SharedData.root).appending(path: "fhir-r4-definitions/\(file).json")
        let bundle = try JSONDocument(parsing: SharedData.bytes(url)).root
        return try #require(bundle["entry"]).elements.compactMap { $0["resource"] }
    }

    private func examples() throws -> [(name: String, resource: JSONView)] {
        try (SharedData.files("fhir-r4-examples") + SharedData.files("us-core-examples")).map {
            ($0.lastPathComponent, try JSONDocument(input: SharedData.bytes($0)).root)
        }
    }

    @Test func searchExpressionsCompileAndEvaluate() throws {
        var byType: [String: [FHIRPathExpression]] = [:]
        var count = 0
        for parameter in try resources("search-parameters") {
            guard let text = parameter["expression"]?.string else { continue }
            let expression = try FHIRPathExpression(text)
            count += 1
            for base in parameter["base"].map({ Array($0.elements) }) ?? [] {
                byType[base.string ?? "", default: []].append(expression)
            }
        }
        #expect(count == 1384)
        var options = FHIRPathOptions()
        options.usesLenientTypes = true
        var found = 0
        for (name, resource) in try examples() {
            for expression in byType[resource["resourceType"]?.string ?? ""] ?? [] {
                #expect(throws: Never.self, "\(name)") {
                    found += try expression.evaluate(on: resource, options: options).count
                }
            }
        }
        #expect(found > 2000)
    }

    @Test func invariantsCompile() throws {
        var texts: Set<String> = []
        for definition in try resources("profiles-types") + resources("profiles-resources") {
            for element in try #require(definition["snapshot"]?["element"]).elements {
                texts.formUnion(
                    element["constraint"]?.elements.compactMap { $0["expression"]?.string } ?? [])
            }
        }
        #expect(texts.count > 180)
        for text in texts {
            #expect(throws: Never.self, "\(text)") { try FHIRPathExpression(text) }
        }
    }

    @Test func examplesKeepTheInvariants() throws {
        for (name, resource) in try examples() {
            // HL7 published this one with an empty narrative.
            let expected = name == "EventDefinition-example.json" ? 1 : 0
            let errors = Invariants.check(resource).filter(\.isError)
            #expect(errors.count == expected, "\(name): \(errors)")
        }
    }
}

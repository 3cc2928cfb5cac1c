import FHIR
import FHIRPath
import FHIRSearch
import FoundationEssentials
import SearchIndex
import TestSupport
import Testing

/// The generated paths against the FHIRPath expressions that they were compiled from.
@Suite(.enabled(if: SharedData.isPresent, "\(SharedData.absence)"))
struct SearchTableTests {
    private static func document(_ folder: String, _ name: String) throws -> JSONView {
        let url = try #require(SharedData.files(folder).first { $0.lastPathComponent == name })
        return try JSONDocument(parsing: try SharedData.bytes(url)).root
    }

    /// Each standard parameter once more as a custom one, whose entries begin with `=`.
    private static func withExpressions() throws -> SearchParameters {
        var known = SearchParameters.standard
        let definitions = try document("fhir-r4-definitions", "search-parameters.json")
        for entry in try #require(definitions["entry"]).elements {
            guard let definition = entry["resource"], let code = definition["code"]?.string,
                let text = definition["expression"]?.string,
                // Without a store, FHIRPath resolves nothing.
                !text.contains("resolve()"), !text.contains("hasExtension")
            else { continue }
            for type in definition["base"]?.elements.compactMap(\.string) ?? [] {
                guard let standard = known.parameter(code, of: type),
                    standard.url == definition["url"]?.string,
                    standard.entryNames == [code], standard.kind != .composite,
                    !["composition", "message"].contains(code) || type != "Bundle"
                else { continue }
                let parameter = SearchParameter(
                    code: code, kind: standard.kind, expression: try FHIRPathExpression(text),
                    entryName: "=" + code)
                known.add(parameter, to: type, isIndexed: true)
            }
        }
        return known
    }

    @Test func pathsFindWhatTheExpressionsFind() throws {
        let known = try Self.withExpressions()
        var compared = 0
        for url in SharedData.files("fhir-r4-examples") {
            let resource = try JSONDocument(parsing: try SharedData.bytes(url)).root
            let type = try #require(resource["resourceType"]?.string)
            let entries = SearchIndexer.entries(of: resource, parameters: known)
            // Only the table knows the system that a binding implies.
            func values(_ name: String) -> Set<SearchValue> {
                Set(
                    entries.filter { $0.parameter == name }.map { entry in
                        guard case .token(_, let code) = entry.value else { return entry.value }
                        return .token(system: nil, code: code)
                    })
            }
            for parameter in known.parameters(of: type) where parameter.url == nil {
                let expected = values("=" + parameter.code)
                #expect(
                    values(parameter.code) == expected, "\(url.lastPathComponent) \(parameter.code)"
                )
                compared += expected.count
            }
        }
        #expect(compared > 1_000)
    }
}

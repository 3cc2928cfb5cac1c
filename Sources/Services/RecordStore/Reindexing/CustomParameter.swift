import FHIR
import FHIRPath
package import FHIRSearch
import LedgerCore

/// A search parameter that a SearchParameter resource of this member defines.
package struct CustomParameter: Codable, Equatable, Sendable {
    package let code: String
    /// As the resource has it; `Resource` and `DomainResource` stand for many types.
    package let base: [String]
    let kind: String
    let expression: String
    let targets: [String]
    let url: String?
    /// The name of its entries in the index. It is derived from everything that determines them, so
    /// the entries of an earlier definition never match.
    package let entryName: String

    /// The prefix of every entry name. No R4 parameter code and no internal index parameter has it.
    package static let entryPrefix = "custom/"

    init(_ resource: JSONView) {
        func texts(_ name: String) -> [String] {
            Set(resource[name]?.elements.compactMap(\.string) ?? []).sorted()
        }
        code = resource["code"]?.string ?? ""
        base = texts("base")
        targets = texts("target")
        kind = resource["type"]?.string ?? ""
        expression = resource["expression"]?.string ?? ""
        url = resource["url"]?.string
        let parts = [code, kind, base.joined(separator: " "), targets.joined(separator: " ")]
        let digest = Digest.sha256(Array((parts + [expression]).joined(separator: "\n").utf8))
        entryName = CustomParameter.entryPrefix + digest.description.prefix(32)
    }

    /// The resource types that it applies to.
    var types: Set<String> {
        let all = Set(FHIRDefinitions.shared.resourceTypes)
        if base.contains("Resource") { return all }
        let named = all.intersection(base)
        guard base.contains("DomainResource") else { return named }
        return all.subtracting(["Binary", "Bundle", "Parameters"]).union(named)
    }
}

extension ReindexState {
    /// The custom parameters that are fully indexed.
    package var indexed: [CustomParameter] { custom.filter { job(for: $0) == nil } }

    /// The R4 parameters plus `indexed`.
    package var indexedParameters: SearchParameters {
        var state = self
        state.custom = indexed
        return state.parameters()
    }

    /// What to index and search with in this state.
    func parameters(inactive: [InactiveParameter] = []) -> SearchParameters {
        var parameters = SearchParameters.standard
        parameters.isComplete = hasStandardEntries
        for custom in custom {
            // If an upgrade rejects a stored definition, loading the definitions reports it.
            guard let kind = SearchKind(rawValue: custom.kind),
                let expression = try? FHIRPathExpression(custom.expression)
            else { continue }
            let parameter = SearchParameter(
                code: custom.code, kind: kind, expression: expression, entryName: custom.entryName,
                targets: custom.targets, url: custom.url)
            for type in custom.types {
                parameters.add(parameter, to: type, isIndexed: job(for: custom) == nil)
            }
        }
        for refused in inactive {
            for type in refused.types {
                parameters.refuse(refused.code, of: type, because: refused.reason)
            }
        }
        return parameters
    }
}

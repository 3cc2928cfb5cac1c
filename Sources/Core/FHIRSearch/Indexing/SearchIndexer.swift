package import FHIR
import FHIRPath
package import SearchIndex

/// Extracts a resource's search index entries.
package enum SearchIndexer {
    /// Most entries of one parameter; any more (as in a huge CodeSystem) are not indexed.
    package static let entriesMax = 100_000

    /// The entries of a resource in the order of parameters and document, perhaps with duplicates.
    package static func entries(
        of resource: JSONView, parameters: SearchParameters = .standard
    ) -> [SearchEntry] {
        var collector = EntryCollector()
        collect(resource, parameters, into: &collector)
        return collector.entries
    }

    static func collect(
        _ resource: JSONView, _ parameters: SearchParameters, into collector: inout EntryCollector
    ) {
        guard let type = resource["resourceType"]?.string else { return }
        collector.resource = resource
        collector.entries.reserveCapacity(32)
        var node: FHIRPathNode?
        parameters.forEach(of: type, in: resource) { parameter in
            let start = collector.entries.count
            switch parameter.source {
            case .elsewhere: return
            case .paths(let paths):
                for path in paths {
                    path.forEachValue(in: resource) {
                        collector.add($0, ValueForm(path), for: parameter, in: resource)
                    }
                }
            case .expression(let expression, let member):
                guard member.map({ resource[$0] != nil }) ?? true else { return }
                node = node ?? FHIRPathNode(resource: resource)
                guard let node else { return }
                for value in evaluate(expression, on: node) {
                    collector.add(value, for: parameter, in: resource)
                }
            }
            collector.entries.removeLast(max(0, collector.entries.count - start - entriesMax))
        }
        collector.entries += FullText.entries(of: resource)
    }

    /// The entries plus `_id` and `_lastUpdated`, for `IndexClause.holds`. The index itself has
    /// those two in columns.
    package static func entries(
        of resource: JSONView, id: String, timeMs: Int64, parameters: SearchParameters = .standard
    ) -> [SearchEntry] {
        entries(of: resource, parameters: parameters) + [
            SearchEntry("_id", .token(system: nil, code: id)),
            SearchEntry("_lastUpdated", .date(lowMs: timeMs, highMs: timeMs)),
        ]
    }

    private static let extensionValue = try? FHIRPathExpression("value")

    /// Evaluates an expression, replacing each extension by its value. A failure yields no results,
    /// so that no record can stop indexing.
    private static func evaluate(
        _ expression: FHIRPathExpression, on node: FHIRPathNode
    ) -> [FHIRPathValue] {
        var options = FHIRPathOptions()
        options.usesLenientTypes = true
        options.allowsRegularExpressions = false
        let results = (try? expression.evaluate(on: node, options: options)) ?? []
        return results.flatMap { result in
            guard let node = result.node, node.typeName == "Extension" else { return [result] }
            return (try? extensionValue?.evaluate(on: node)) ?? []
        }
    }
}

import FHIR
import FHIRAPI

/// Rules for Bundles that R4 states in prose and not as invariants.
enum BundleRules {
    static func issues(of bundle: JSONView) -> [Issue] {
        let entries = bundle.items("entry")
        var issues: [Issue] = []
        for (index, entry) in entries.enumerated() {
            guard let resource = entry["resource"], let name = name(in: entry),
                name.type != resource["resourceType"]?.string || name.id != resource["id"]?.string
            else { continue }
            issues.append(
                Issue(
                    .invalid, at: "Bundle.entry[\(index)].fullUrl",
                    "A RESTful fullUrl must end with the type and id of its resource"))
        }
        if bundle["type"]?.string == "document" { issues += unresolved(in: entries) }
        return Array(issues.prefix(ResourceValidator.issuesMax))
    }

    /// The parts of an entry's fullUrl, where that is the URL of a resource on a FHIR server.
    private static func name(in entry: JSONView) -> (base: String, type: String, id: String)? {
        guard let url = entry["fullUrl"]?.string, url.hasPrefix("http"),
            case .absolute(_, let type?, let id?) = ReferenceTarget(url),
            url.hasSuffix("/\(type)/\(id)")
        else { return nil }
        return (String(url.dropLast(type.count + id.count + 1)), type, id)
    }

    /// A document must contain what its Composition refers to.
    private static func unresolved(in entries: [JSONView]) -> [Issue] {
        guard let first = entries.first, let composition = first["resource"] else { return [] }
        let urls = Set(entries.compactMap { $0["fullUrl"]?.string })
        let base = name(in: first)?.base
        let isComplete = ReferenceFinder.references(in: composition).allSatisfy { reference in
            guard reference.kind == .reference else { return true }
            switch reference.target {
            case .relative(let type, let id, _):
                return base.map { urls.contains("\($0)\(type)/\(id)") } ?? false
            case .absolute(let url, _, _), .urn(let url):
                return urls.contains(
                    url.split(separator: "/_history/").first.map(String.init) ?? url)
            default: return true
            }
        }
        let text = "A reference of the Composition does not resolve to an entry of the document"
        return isComplete ? [] : [Issue(.notFound, at: "Bundle.entry[0].resource", text)]
    }
}

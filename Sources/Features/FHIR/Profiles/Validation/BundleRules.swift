import CairnKit

/// Rules for Bundles that R4 states in prose and not as invariants.
enum BundleRules {
    static func issues(of bundle: JSONView, at path: String) -> [Issue] {
        let entries = bundle.items("entry")
        var issues = entries.enumerated().compactMap { index, entry in
            fault(of: entry, at: "\(path).entry[\(index)]")
        }
        if bundle["type"]?.string == "document", !isComplete(entries, byUUID: false) {
            // IPS's own examples refer to `urn:uuid:ID` as `Type/ID`.
            let isClear = isComplete(entries, byUUID: true)
            let fault = isClear ? "should be the fullUrl of" : "does not resolve to"
            issues.append(
                Issue(
                    .notFound, severity: isClear ? .warning : .error,
                    at: "\(path).entry[0].resource",
                    "A reference of the Composition \(fault) an entry of the document"))
        }
        return issues
    }

    private static func fault(of entry: JSONView, at path: String) -> Issue? {
        let isResult = ["match", "include"].contains(entry["search"]?["mode"]?.string)
        if entry["fullUrl"]?.string?.contains(":") == false {
            return Issue(.invalid, at: path, "A fullUrl must be an absolute URI")
        }
        guard let resource = entry["resource"] else { return nil }
        if isResult, resource["id"] == nil {
            return Issue(.invalid, at: path, "A search result must have an id")
        }
        if let name = name(in: entry),
            name.type != resource["resourceType"]?.string || name.id != resource["id"]?.string
        {
            // Published search results, US Core's among them, have this fault.
            return Issue(
                .invalid, severity: isResult ? .warning : .error, at: path,
                "A RESTful fullUrl must end with the type and id of its resource")
        }
        return nil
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
    private static func isComplete(_ entries: [JSONView], byUUID: Bool) -> Bool {
        guard let first = entries.first, let composition = first["resource"] else { return true }
        let urls = Set(entries.compactMap { $0["fullUrl"]?.string })
        let base = name(in: first)?.base
        return ReferenceFinder.references(in: composition).allSatisfy { reference in
            guard reference.kind == .reference else { return true }
            switch reference.target {
            case .relative(let type, let id, _):
                return base.map { urls.contains("\($0)\(type)/\(id)") }
                    ?? (byUUID && urls.contains("urn:uuid:\(id)"))
            case .absolute(let url, _, _), .urn(let url):
                return urls.contains(
                    url.split(separator: "/_history/").first.map(String.init) ?? url)
            default: return true
            }
        }
    }
}

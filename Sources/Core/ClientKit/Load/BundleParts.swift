import FHIR

/// Splits a bundle that is not a batch or transaction into separate resources. References to
/// `fullUrl`s are rewritten as `Type/id`; otherwise a record would have no patient and be visible
/// to all.
struct BundleParts {
    /// `Type/id` by the `fullUrl` of the entry.
    private var references: [String: String] = [:]

    init(_ entries: [JSONView]) {
        for entry in entries {
            guard let name = entry["fullUrl"]?.string, let resource = entry["resource"],
                let type = resource["resourceType"]?.string,
                let id = resource["id"]?.string ?? BundleParts.id(in: name)
            else { continue }
            references[name] = "\(type)/\(id)"
        }
    }

    /// The id in a `urn:uuid:` `fullUrl`, for a resource that has no id.
    private static func id(in name: String) -> String? {
        let scheme = "urn:uuid:"
        let id = String(name.dropFirst(scheme.count))
        return name.hasPrefix(scheme) && ReferenceTarget.isID(id) ? id : nil
    }

    /// An entry's resource as it is sent.
    func content(of entry: JSONView, _ resource: JSONView) throws(Edits.Failure) -> [UInt8] {
        let content = Array(resource.rawBytes)
        guard let type = resource["resourceType"] else { return content }
        var edits = [Edit]()
        if resource["id"] == nil, let id = entry["fullUrl"]?.string.flatMap(BundleParts.id) {
            edits.append(Edit(offset: 1, deleted: 0, inserted: Array(#""id":"\#(id)","#.utf8)))
        }
        // A nested Bundle keeps its own references.
        let found = type.isString("Bundle") ? [] : ReferenceFinder.references(in: resource)
        for occurrence in found {
            // Of `uri` values, rewrite only URNs: a URL can be a canonical identifier, such as a
            // code system's.
            guard occurrence.kind != .uri || occurrence.text.hasPrefix("urn:"),
                let reference = references[occurrence.text]
            else { continue }
            edits.append(
                Edit(
                    offset: occurrence.range.lowerBound - resource.range.lowerBound,
                    deleted: occurrence.range.count, inserted: occurrence.replacement(reference)))
        }
        return try Edits.apply(edits, to: content)
    }
}

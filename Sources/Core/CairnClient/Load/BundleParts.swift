import FHIR

/// The resources of a bundle that is no request, which are sent one by one. What they call each
/// other only the bundle tells, so those names become `Type/id`: a finding would be nobody's else,
/// and for all to see.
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

    /// The id of a resource that has none but in the name of its entry.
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
        // A document inside keeps its own names.
        let found = type.isString("Bundle") ? [] : ReferenceFinder.references(in: resource)
        for occurrence in found {
            // A whole URL can be what something is called for good, such as a code system. Where a
            // letter lies is no name.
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

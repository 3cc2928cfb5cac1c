package import FHIR

/// What `getResourceKey()` and `getReferenceKey()` know beyond one resource: the entries of its
/// Bundle. A key is a resource's id or, for an entry without one, the last part of its `fullUrl`.
package struct ViewKeys: Sendable {
    /// By `fullUrl`. Only URNs are kept, since other references name their type and id.
    private var entries: [String: (type: String, key: String)] = [:]
    /// The key of the resource at hand, if it has no id.
    private(set) var own: String?

    /// For a resource outside any Bundle.
    package init() {}

    /// Makes an entry of the Bundle known to references.
    package mutating func add(entry: JSONView) {
        guard let url = entry["fullUrl"]?.string, url.hasPrefix("urn:"),
            let resource = entry["resource"], let type = resource["resourceType"]?.string
        else { return }
        entries[url] = (type, resource["id"]?.string ?? Self.key(ofFullURL: url))
    }

    /// The same for the resource of one entry.
    package func at(entry: JSONView) -> ViewKeys {
        guard entry["resource"]?["id"] == nil else { return self }
        var keys = self
        keys.own = entry["fullUrl"]?.string.map(Self.key)
        return keys
    }

    /// What a literal reference points to; nil for a contained, conditional or unknown target.
    package func target(of reference: String) -> (type: String, key: String)? {
        let bytes = reference.utf8
        if bytes.starts(with: "urn:".utf8) { return entries[reference] }
        guard !bytes.contains(where: { $0 == UInt8(ascii: "?") || $0 == UInt8(ascii: "#") }) else {
            return nil
        }
        var parts = bytes.split(separator: UInt8(ascii: "/"))
        if parts.count > 3, parts[parts.count - 2].elementsEqual("_history".utf8) {
            parts.removeLast(2)
        }
        guard let id = parts.popLast(), let type = parts.last.map({ String(Substring($0)) }),
            TypeModel.shared[type]?.kind == .resource
        else { return nil }
        return (type, String(Substring(id)))
    }

    private static func key(ofFullURL url: String) -> String {
        url.split { $0 == ":" || $0 == "/" }.last.map(String.init) ?? url
    }
}

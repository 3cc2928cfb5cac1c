package import FHIR

/// The Bundle entries that `getResourceKey()` and `getReferenceKey()` can resolve. A key is a
/// resource's id or, for an entry without one, the last part of its `fullUrl`.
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

    /// The keys for evaluating one entry's resource.
    package func at(entry: JSONView) -> ViewKeys {
        guard entry["resource"]?["id"] == nil else { return self }
        var keys = self
        keys.own = entry["fullUrl"]?.string.map(Self.key)
        return keys
    }

    /// What a literal reference points to; nil for a contained, conditional or unknown target.
    package func target(of reference: String) -> (type: String, key: String)? {
        if reference.hasPrefix("urn:") { return entries[reference] }
        var text = reference
        return text.withUTF8 { bytes in
            if bytes.contains(where: { $0 == UInt8(ascii: "?") || $0 == UInt8(ascii: "#") }) {
                return nil
            }
            var end = bytes.count
            func lastSegment() -> String {
                let start = bytes[..<end].lastIndex(of: UInt8(ascii: "/")).map { $0 + 1 } ?? 0
                defer { end = max(0, start - 1) }
                return String(
                    decoding: UnsafeBufferPointer(rebasing: bytes[start..<end]), as: UTF8.self)
            }
            var id = lastSegment()
            var type = lastSegment()
            if type == "_history" {
                id = lastSegment()
                type = lastSegment()
            }
            return !id.isEmpty && TypeModel.shared[type]?.kind == .resource ? (type, id) : nil
        }
    }

    private static func key(ofFullURL url: String) -> String {
        url.split { $0 == ":" || $0 == "/" }.last.map(String.init) ?? url
    }
}

package import CairnKit

/// Resolves the definitions that a resource names, among those that the caller may read.
package struct DefinitionResolver: Sendable {
    let reader: RecordReader

    package init(_ reader: RecordReader) { self.reader = reader }

    /// The stored resource that `url`, `url|version` or `Type/id` names, or a contained `#id`.
    package func definition(_ type: String, _ name: String, in container: JSONView) async throws
        -> JSONView?
    {
        if name.hasPrefix("#") {
            return container.items("contained").first {
                $0.resourceType == type && $0["id"]?.string == String(name.dropFirst())
            }
        }
        if case .relative(type, let id, nil) = ReferenceTarget(name) {
            return try await TerminologyLibrary(reader).find(type, id: id)
        }
        return try await TerminologyLibrary(reader).find(type, Canonical(name))
    }

    /// The Codings of a value set; `nil` if it is not stored, or its code system only in part.
    package func codings(ofValueSet name: String, in container: JSONView) async throws
        -> [JSONObject]?
    {
        guard let set = try await definition("ValueSet", name, in: container) else { return nil }
        let expander = Expander(TerminologyLibrary(reader) { container.items("contained") })
        let members = try await expander.members(of: set, in: name.hasPrefix("#") ? container : nil)
        guard !expander.isUnclosed else { return nil }
        return members.map {
            JSONObject([
                "system": $0.system, "code": $0.concept.code,
                "display": $0.display(in: container["language"]?.string),
            ])
        }
    }
}

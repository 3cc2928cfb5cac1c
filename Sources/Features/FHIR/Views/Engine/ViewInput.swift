import FHIR
import FHIRPath

extension ViewDefinition {
    /// Visits a resource or, for a Bundle, the resource of each entry. A view of Bundles gets the
    /// Bundle itself.
    func forEachResource(
        in document: JSONView, _ visit: (JSONView, ViewKeys) throws -> Void
    ) rethrows {
        guard resourceType != "Bundle", document["resourceType"]?.isString("Bundle") == true,
            let entries = document["entry"]?.elements
        else { return try visit(document, ViewKeys()) }
        var keys = ViewKeys()
        for entry in entries { keys.add(entry: entry) }
        for entry in entries {
            if let resource = entry["resource"] { try visit(resource, keys.at(entry: entry)) }
        }
    }

    /// A misspelt type would lose its rows unnoticed. A view may lie beside its data.
    func hasUnknownType(_ resource: JSONView) -> Bool {
        let type = resource["resourceType"]?.string ?? ""
        return type != resourceType && !FHIRDefinitions.shared.isResourceType(type)
            && !Self.isViewDefinition(type)
    }
}

extension JSONView {
    /// How a message names a resource: `Type/id`, or the type alone without a valid id.
    var resourceName: String {
        let id = self["id"]?.string.flatMap { ReferenceTarget.isID($0) ? "/" + $0 : nil }
        return (self["resourceType"]?.string ?? "") + (id ?? "")
    }
}

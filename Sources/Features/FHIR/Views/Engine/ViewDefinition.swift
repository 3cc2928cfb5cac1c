package import CairnKit

/// A compiled ViewDefinition of SQL on FHIR v2: how resources of one type become rows of a table.
///
/// Paths are not checked against the resource's type: as the specification's tests require, an
/// element that the type lacks is empty.
package struct ViewDefinition: Sendable {
    /// A FHIRPath expression, and the element in which it stands.
    struct Path: Sendable {
        let expression: ViewPath
        let element: String
    }

    struct Column: Sendable {
        let name: String
        let path: Path
        let isCollection: Bool
        /// Whether the path is `%rowIndex`, which is 0 in a row of nulls.
        let isRowIndex: Bool
    }

    struct Select: Sendable {
        enum Iteration: Sendable {
            case forEach(Path)
            case forEachOrNull(Path)
            case `repeat`([Path])
        }

        var iteration: Iteration?
        var columns: [Column] = []
        var selects: [Select] = []
        var unionAll: [Select] = []

        /// Its own columns and those below it, in the table's order.
        var allColumns: [Column] {
            columns + selects.flatMap(\.allColumns) + (unionAll.first?.allColumns ?? [])
        }
    }

    /// The type of the resources that give rows, such as `Observation`.
    package let resourceType: String
    /// The names of the columns, in order.
    package let columns: [String]
    let filters: [Path]
    let root: Select
    /// What it was compiled from.
    package let source: JSONView

    /// Validates and compiles a definition. Metadata such as `name` and `status` is not needed.
    package init(_ json: JSONView) throws(ViewError) {
        guard json.kind == .object, Self.isViewDefinition(json["resourceType"]?.string) else {
            throw ViewError("", "expected a ViewDefinition")
        }
        guard json.range.count <= ViewLimits.definitionBytesMax else {
            throw ViewError("", "it is larger than \(ViewLimits.definitionBytesMax >> 20) MiB")
        }
        guard let type = json["resource"]?.string else {
            throw ViewError("resource", "expected a resource type, such as Patient")
        }
        guard FHIRDefinitions.shared.isResourceType(type) else {
            throw ViewError("resource", FHIRDefinitions.shared.unknownTypeMessage(type))
        }
        let reader = try DefinitionReader(json, resourceType: type)
        resourceType = type
        source = json
        filters = try reader.filters(json)
        root = Select(selects: try reader.selects("select", in: json, at: ""))
        columns = root.allColumns.map(\.name)
        guard (1...ViewLimits.columnsMax).contains(columns.count) else {
            throw ViewError("select", "expected 1 to \(ViewLimits.columnsMax) columns")
        }
        var seen: Set<String> = []
        if let twice = root.allColumns.first(where: { !seen.insert($0.name).inserted }) {
            throw ViewError("select", "the column \(twice.name) is defined twice")
        }
    }

    /// As a logical model, a ViewDefinition may have no `resourceType`, or its canonical URL.
    static func isViewDefinition(_ resourceType: String?) -> Bool {
        resourceType.map { $0.split(separator: "/").last == "ViewDefinition" } ?? true
    }
}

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

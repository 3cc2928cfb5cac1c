import CairnKit

/// A sender's own field, as a query parameter names it: `INNER_ILMD_example:grade`.
struct ExtensionField: Sendable {
    private static let places: [(prefix: String, path: [String])] = [
        ("ILMD_", ["ilmd"]), ("ERROR_DECLARATION_", ["errorDeclaration"]),
        ("SENSORELEMENT_", ["sensorElementList"]),
        ("SENSORMETADATA_", ["sensorElementList", "sensorMetadata"]),
        ("SENSORREPORT_", ["sensorElementList", "sensorReport"]),
        ("readPoint_", ["readPoint"]), ("bizLocation_", ["bizLocation"]),
    ]

    private let path: [String]
    /// Whether it is nested in another extension.
    private let isInner: Bool
    /// With its prefix, with its namespace, or as `namespace#name`.
    private let name: String

    /// `nil` for a name without a namespace, which is a misspelt standard parameter.
    init?(_ text: String) {
        isInner = text.hasPrefix("INNER_")
        let rest = text.dropFirst(isInner ? "INNER_".count : 0)
        let place = Self.places.first { rest.hasPrefix($0.prefix) }
        path = place?.path ?? []
        name = String(rest.dropFirst(place?.prefix.count ?? 0))
        guard name.contains(":") else { return nil }
    }

    func values(in event: JSONView, _ context: LinkedDataContext) -> [JSONView] {
        let context = context.applied(to: event)
        let (namespace, local) = name.cut(at: "#")
        let spellings = [name] + ["", "/", ":"].map { namespace + $0 + local }
        var found: [JSONView] = []
        func collect(_ object: JSONView, isNested: Bool) {
            for element in object.elements { collect(element, isNested: isNested) }
            for (key, value) in object.members {
                guard let key = key.string, isNested || key.contains(":") else { continue }
                if isNested == isInner, key == name || spellings.contains(context.expanded(key)) {
                    found += value.elementsOrSelf
                }
                if isInner { collect(value, isNested: true) }
            }
        }
        for object in path.isEmpty ? [event] : event.values(at: path) {
            collect(object, isNested: false)
        }
        return found
    }
}

package import FHIR

/// An element as R4 defines it, before any profile.
package struct BaseElement: Sendable {
    /// A backbone element's type is its path.
    package let types: [String]
    /// Whether it may repeat.
    package let isList: Bool
    /// The element's rules; for a choice element, those of its Reference variant.
    package let rules: FHIRDefinitions.ElementRules?

    /// Looks up an element. A choice element is also found by its JSON names.
    package init?(_ name: String, of typeName: String) {
        guard let type = TypeModel.shared[typeName],
            let element = type.elements[type.properties[name]?.elementName ?? name]
        else { return nil }
        let properties = type.properties[name].map { [$0] } ?? element.properties
        types = properties.map(\.type.name)
        isList = element.isList
        rules = (properties.first { $0.type.name == "Reference" } ?? properties.first).flatMap {
            FHIRDefinitions.shared.rules(of: $0.key, in: typeName)
        }
    }

    /// `nil` for the outermost resource.
    package init?(_ node: FHIRPathNode) {
        self.init(node.jsonName, of: node.parent?.type.name ?? "")
    }

    /// Whether a type is another, or a specialisation of it.
    package static func isType(_ name: String, kindOf other: String) -> Bool {
        TypeModel.shared[name]?.isSubtype(of: other) == true
    }
}

/// What a serialiser needs to know of a type: which elements it has, and in which order.
package struct TypeLayout: Sendable {
    /// One element. A choice such as `value[x]` is one of these for each of its types.
    package struct Element: Sendable {
        /// Its place in the definition, from 0. The types of one choice share it.
        package let position: Int
        /// Whether it may repeat.
        package let isList: Bool
        /// The type of its values.
        package let type: TypeLayout
    }

    /// What a value of a type is.
    package enum Form: Sendable, Equatable {
        /// A primitive, with the kind of JSON value that carries it.
        case primitive(JSONKind)
        /// A narrative's `div`.
        case xhtml
        /// A datatype, a backbone element or a concrete resource.
        case complex
        /// A resource of any type, as in `contained`.
        case anyResource
    }

    private let number: UInt16

    private init(number: UInt16) { self.number = number }

    /// The layout of a concrete resource type; `nil` for any other name.
    package init?(resourceType: String) {
        guard let number = FHIRDefinitions.shared.resourceTypeNumber(resourceType) else {
            return nil
        }
        self.number = number
    }

    /// `Element`: the id and extensions that a primitive may have beside its value.
    package static let element = TypeLayout(number: FHIRDefinitions.shared.wellKnown.element)

    /// Such as `HumanName`, `dateTime` or `Patient.contact`.
    package var name: String { FHIRDefinitions.shared.types[Int(number)].name }

    /// Whether it is a concrete resource type.
    package var isResource: Bool { FHIRDefinitions.shared.types[Int(number)].isResource }

    /// Whether it is `Extension`.
    package var isExtension: Bool { number == FHIRDefinitions.shared.wellKnown.extensionType }

    /// What its values are.
    package var form: Form {
        if let primitive = FHIRDefinitions.shared.types[Int(number)].primitive {
            return primitive == .xhtml ? .xhtml : .primitive(primitive.jsonKind)
        }
        return number == FHIRDefinitions.shared.wellKnown.resource ? .anyResource : .complex
    }

    /// The element with this serialised name, such as `valueQuantity`.
    package func element(named name: String) -> Element? {
        guard let symbol = FHIRDefinitions.shared.symbols.find(name),
            let index = FHIRDefinitions.shared.element(of: number, symbol: symbol)
        else { return nil }
        let found = FHIRDefinitions.shared.elements[index]
        return Element(
            position: Int(found.group), isList: found.isList, type: TypeLayout(number: found.type))
    }
}

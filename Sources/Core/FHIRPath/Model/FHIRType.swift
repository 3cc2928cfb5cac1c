import FHIR

/// A resource, datatype, primitive or backbone element (`Patient.contact`) of R4.
final class FHIRType: Sendable {
    enum Kind: String {
        case primitive, complex, resource, backbone
    }

    let name: String
    let kind: Kind
    let base: FHIRType?
    /// The System type that a primitive or a Quantity converts to.
    let systemType: SystemType?
    /// Its own invariants and the inherited ones.
    let invariants: [Invariant]
    /// By name in FHIRPath (`value`), inherited elements included.
    let elements: [String: FHIRElement]
    /// By name in JSON (`valueQuantity`).
    let properties: [String: FHIRProperty]

    init(name: String, kind: Kind, base: FHIRType?, elements: [FHIRElement], rules: [Invariant]) {
        self.name = name
        self.kind = kind
        self.base = base
        systemType = base?.systemType ?? Self.systemTypes[name]
        invariants = (base?.invariants ?? []) + rules.filter { $0.element == nil }
        var byName = base?.elements ?? [:]
        var byKey = base?.properties ?? [:]
        for element in elements {
            byName[element.name] = element
            for property in element.properties { byKey[property.key] = property }
        }
        self.elements = byName
        properties = byKey
    }

    /// The name in `type()`: a backbone element has that of its base.
    var typeName: String { kind == .backbone ? base?.name ?? name : name }

    /// Whether this is the named type or a specialisation of it.
    func isSubtype(of other: String) -> Bool {
        name == other || base?.isSubtype(of: other) == true
    }

    private static let systemTypes: [String: SystemType] = [
        "boolean": .boolean, "integer": .integer, "decimal": .decimal, "string": .string,
        "uri": .string, "base64Binary": .string, "xhtml": .string, "date": .date,
        "dateTime": .dateTime, "instant": .dateTime, "time": .time, "Quantity": .quantity,
    ]
}

/// The types of FHIRPath's `System` namespace.
enum SystemType: String, Sendable {
    case boolean = "Boolean"
    case integer = "Integer"
    case decimal = "Decimal"
    case string = "String"
    case date = "Date"
    case dateTime = "DateTime"
    case time = "Time"
    case quantity = "Quantity"
}

/// An element of a type.
final class FHIRElement: Sendable {
    let name: String
    let isList: Bool
    let isChoice: Bool
    /// One for each type that the element allows.
    let properties: [FHIRProperty]
    /// The invariants that the element adds to those of its type.
    let invariants: [Invariant]

    /// `declaration` is the name, then `[x]` for a choice, then `*` for a list.
    init(_ declaration: String, types: [(name: String, number: Int)], rules: [Invariant]) {
        let name = String(declaration.prefix { $0 != "[" && $0 != "*" })
        let isChoice = declaration.hasSuffix("]")
        self.name = name
        self.isChoice = isChoice
        isList = declaration.hasSuffix("*")
        invariants = rules.filter { $0.element == name }
        properties = types.map { type in
            let key =
                isChoice ? name + type.name.prefix(1).uppercased() + type.name.dropFirst() : name
            return FHIRProperty(key: key, elementName: name, typeNumber: type.number)
        }
    }
}

/// An element with one of its types: a member of a JSON object.
final class FHIRProperty: Sendable {
    let key: String
    /// The member that holds a primitive's id and extensions.
    let extrasKey: String
    let elementName: String
    private let typeNumber: Int

    init(key: String, elementName: String, typeNumber: Int) {
        self.key = key
        extrasKey = "_" + key
        self.elementName = elementName
        self.typeNumber = typeNumber
    }

    var type: FHIRType { TypeModel.shared.types[typeNumber] }
}

/// A constraint of the base specification.
struct Invariant: Sendable {
    let key: String
    let severity: Issue.Severity
    /// The element that it constrains; nil for the type itself.
    let element: String?
    let expression: String
    let human: String
}

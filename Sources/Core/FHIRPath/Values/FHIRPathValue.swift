package import FHIR

/// One item of a result: an element of the resource, or a value of a System type.
package enum FHIRPathValue: Sendable {
    case node(FHIRPathNode)
    case boolean(Bool)
    case integer(Int)
    case string(String)
    indirect case decimal(ExactDecimal)
    indirect case temporal(FHIRPathTemporal)
    indirect case quantity(FHIRPathQuantity)
    /// The result of `type()`.
    indirect case typeInfo(namespace: String, name: String, baseType: String)

    /// The FHIR type of an element (`code`), or the System type (`String`).
    package var typeName: String { node?.typeName ?? systemType?.rawValue ?? "TypeInfo" }

    /// The element, if this is one.
    package var node: FHIRPathNode? {
        if case .node(let node) = self { node } else { nil }
    }

    /// The result of `toString()`; nil for a complex element.
    package var text: String? {
        switch self {
        case .node(let node): node.json?.string ?? node.systemValue?.text
        case .boolean(let value): String(value)
        case .integer(let value): String(value)
        case .string(let value): value
        case .decimal(let value): value.description
        case .temporal(let value): value.description
        case .quantity(let value): value.description
        case .typeInfo: nil
        }
    }

    /// Writes an element as in the resource (`null` for a primitive without a value), and dates,
    /// times and System quantities as strings.
    package func write(to writer: inout JSONWriter) {
        switch self {
        case .node(let node): writer.raw(node.json?.rawBytes ?? ArraySlice("null".utf8))
        case .boolean, .integer, .decimal: writer.raw((text ?? "").utf8)
        case .string, .temporal, .quantity: writer.string(text ?? "")
        case .typeInfo(let namespace, let name, let baseType):
            writer.beginObject()
            writer.member("namespace", namespace)
            writer.member("name", name)
            writer.member("baseType", baseType)
            writer.endObject()
        }
    }

    /// Nil for an element.
    var systemType: SystemType? {
        switch self {
        case .node, .typeInfo: nil
        case .boolean: .boolean
        case .integer: .integer
        case .string: .string
        case .decimal: .decimal
        case .temporal(let value): value.type
        case .quantity: .quantity
        }
    }

    /// What operators work on: the System value where there is one. Nil for a primitive without
    /// a value.
    var operand: FHIRPathValue? {
        guard case .node(let node) = self else { return self }
        return node.systemValue ?? (node.type.kind == .primitive && node.json == nil ? nil : self)
    }

    /// An Integer or a Decimal.
    var number: ExactDecimal? {
        switch self {
        case .integer(let value): ExactDecimal(value)
        case .decimal(let value): value
        default: nil
        }
    }

    /// A Quantity, or a number as one.
    var measure: FHIRPathQuantity? {
        if case .quantity(let value) = self { return value }
        return number.map { FHIRPathQuantity(value: $0, unit: "1") }
    }

    /// Nil on overflow of FHIRPath's 32 bits.
    static func checked(_ value: Int?) -> FHIRPathValue? {
        value.flatMap { Int32(exactly: $0) }.map { .integer(Int($0)) }
    }

    /// Nil on overflow or underflow.
    static func checked(decimal value: ExactDecimal?) -> FHIRPathValue? {
        value.flatMap { $0.isInRange ? .decimal($0) : nil }
    }

    /// Nil on overflow or underflow.
    static func checked(quantity value: FHIRPathQuantity?) -> FHIRPathValue? {
        value.flatMap { $0.value.isInRange ? .quantity($0) : nil }
    }
}

extension Optional<FHIRPathValue> {
    /// The collection of no item or one.
    var collection: [FHIRPathValue] { map { [$0] } ?? [] }
}

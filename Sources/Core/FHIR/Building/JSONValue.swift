/// Any JSON value that is being built: a member of a ``JSONObject`` or an item of an array.
///
/// ```swift
/// let quantity: JSONValue = ["value": .number("1.50"), "unit": "mg", "comparator": nil]
/// // {"value":1.50,"unit":"mg"}
/// ```
package enum JSONValue: JSONWritable, Equatable {
    case string(String)
    /// A number's digits, written unchanged: in FHIR, 1.50 is more precise than 1.5.
    case number(String)
    case boolean(Bool)
    case null
    case array([JSONValue])
    case object(JSONObject)
    /// Valid JSON text, written unchanged. The accessors do not look into it.
    case raw(ArraySlice<UInt8>)

    /// A deep copy of parsed JSON, which can be read and changed.
    package init(copying view: JSONView) {
        switch view.kind {
        case .string: self = .string(view.string ?? "")
        case .number: self = .number(view.numberText ?? "")
        case .boolean: self = .boolean(view.bool == true)
        case .null: self = .null
        case .array: self = .array(view.elements.map(JSONValue.init(copying:)))
        case .object:
            let members = view.members.map { ($0.key.string ?? "", JSONValue(copying: $0.value)) }
            self = .object(JSONObject(members: members))
        }
    }

    /// A whole number.
    package static func integer(_ value: Int) -> JSONValue { value.jsonValue }

    /// A value that an object writes even if it is `""`, `[]` or `{}`; `null` for `nil`.
    package static func keeping(_ value: (any JSONWritable)?) -> JSONValue {
        guard let value else { return .null }
        return value.isEmptyJSON ? .raw(value.jsonValue.bytes[...]) : value.jsonValue
    }

    /// A member of an object. Assigning works as in ``JSONObject``, and is ignored by other kinds.
    package subscript(name: String) -> JSONValue? {
        get { if case .object(let object) = self { object[name] } else { nil } }
        set {
            guard case .object(var object) = self else { return }
            object[name] = newValue
            self = .object(object)
        }
    }

    /// The text of a string; `nil` for other kinds.
    package var string: String? { if case .string(let text) = self { text } else { nil } }

    /// The items of an array; empty for other kinds.
    package var items: [JSONValue] { if case .array(let items) = self { items } else { [] } }

    /// The value with every object's members sorted by name, `resourceType` first, so that equal
    /// values have equal bytes.
    package var sorted: JSONValue {
        switch self {
        case .array(let items): return .array(items.map(\.sorted))
        case .object(let object):
            let first = "resourceType"
            let members = object.members.map { (name: $0.name, value: $0.value.sorted) }
                .sorted { $1.name != first && ($0.name == first || $0.name < $1.name) }
            return .object(JSONObject(members: members))
        default: return self
        }
    }

    /// The value as compact JSON text.
    package var bytes: [UInt8] {
        var writer = JSONWriter()
        write(to: &writer)
        return writer.bytes
    }

    package var jsonValue: JSONValue { self }

    package var isEmptyJSON: Bool {
        switch self {
        case .string(let text): text.isEmpty
        case .array(let items): items.isEmpty
        case .object(let object): object.isEmptyJSON
        case .number, .boolean, .null, .raw: false
        }
    }

    package func write(to writer: inout JSONWriter) {
        switch self {
        case .string(let text): writer.string(text)
        case .number(let digits): writer.raw(digits.utf8)
        case .boolean(let value): writer.boolean(value)
        case .null: writer.raw("null".utf8)
        case .array(let items): items.write(to: &writer)
        case .object(let object): object.write(to: &writer)
        case .raw(let json): writer.raw(json)
        }
    }
}

extension JSONValue: ExpressibleByStringInterpolation, ExpressibleByBooleanLiteral,
    ExpressibleByIntegerLiteral, ExpressibleByArrayLiteral, ExpressibleByDictionaryLiteral
{
    package init(stringLiteral value: String) { self = .string(value) }
    package init(booleanLiteral value: Bool) { self = .boolean(value) }
    package init(integerLiteral value: Int) { self = value.jsonValue }
    package init(arrayLiteral values: JSONValue...) { self = .array(values) }

    package init(dictionaryLiteral members: (String, JSONValue?)...) {
        var object = JSONObject()
        for (name, value) in members { object.add(name, value) }
        self = .object(object)
    }
}

import FoundationEssentials

/// A Codable type that says more about its JSON than its `init(from:)` reveals.
package protocol APIDescribed: Decodable {
    /// Replaces the derived schema, for a type with custom coding.
    static var schema: JSONSchema? { get }
    /// Any value. Needed if `init(from:)` refuses empty texts, zeros or empty lists.
    static var sample: Self? { get }
    /// Its name among the document's components, where `APISchema.component` must list it. A type
    /// that contains itself needs one.
    static var schemaName: String? { get }
    /// Descriptions, by the JSON name of the field.
    static var fieldDescriptions: [String: String] { get }
}

extension APIDescribed {
    package static var schema: JSONSchema? { nil }
    package static var sample: Self? { nil }
    package static var schemaName: String? { nil }
    package static var fieldDescriptions: [String: String] { [:] }
}

extension APISchema {
    /// The schema of what `JSONEncoder` writes for a type. An optional field may be absent.
    package static func of(_ type: any Decodable.Type) -> JSONSchema {
        SchemaProbe.examine(type, within: []).schema
    }

    /// The entry of `EndpointProvider.schemas` for a type with a `schemaName`.
    package static func component(_ type: any APIDescribed.Type) -> (String, JSONSchema) {
        (type.schemaName ?? "\(type)", SchemaProbe.define(type, within: []).schema)
    }
}

/// Derives a type's schema by decoding it from placeholders and noting what it asks for.
final class SchemaProbe: Decoder {
    /// A schema, and a value with which the enclosing type's decoding can go on.
    typealias Finding = (schema: JSONSchema, value: Any?)

    private struct Unsupported: Error { let reason: String }

    let codingPath: [any CodingKey] = []
    let userInfo: [CodingUserInfoKey: Any] = [:]
    /// The types being decoded, outermost first.
    private let enclosing: [any Decodable.Type]
    private var fields: [(name: String, schema: JSONSchema)] = []
    private var optionalFields: Set<String> = []
    /// Set if the type is coded as a single value.
    private var single: JSONSchema?
    private var isNullable = false

    private init(enclosing: [any Decodable.Type]) { self.enclosing = enclosing }

    /// The names of a type's fields; `nil` if it is not known to be an object.
    static func fieldNames(of type: any Decodable.Type) -> [String]? {
        let probe = SchemaProbe(enclosing: [type])
        guard (try? type.init(from: probe)) != nil, !probe.fields.isEmpty else { return nil }
        return probe.fields.map(\.name)
    }

    fileprivate static func examine(
        _ type: any Decodable.Type, within enclosing: [any Decodable.Type]
    ) -> Finding {
        let reference = (type as? any APIDescribed.Type)?.schemaName.map(APISchema.named)
        if !(type is any ProbedCollection.Type), enclosing.contains(where: { $0 == type }) {
            return (reference ?? APISchema.underivable("\(type) needs a schemaName"), nil)
        }
        let found = define(type, within: enclosing)
        return (reference ?? found.schema, found.value)
    }

    fileprivate static func define(
        _ type: any Decodable.Type, within enclosing: [any Decodable.Type]
    ) -> Finding {
        let described = type as? any APIDescribed.Type
        let found = builtIn(type, within: enclosing) ?? decoded(type, within: enclosing)
        return (described?.schema ?? found.schema, found.value ?? described?.sample)
    }

    private static func builtIn(
        _ type: any Decodable.Type, within enclosing: [any Decodable.Type]
    ) -> Finding? {
        switch type {
        case is String.Type: return (APISchema.string, "")
        case is Bool.Type: return (APISchema.flag, false)
        case is Data.Type: return (APISchema.string, Data())
        case let type as any BinaryInteger.Type:
            return (type.isSigned ? APISchema.signedInteger : APISchema.integer, type.init(0))
        case let type as any BinaryFloatingPoint.Type: return (APISchema.decimal, type.init(0))
        case let type as any ProbedCollection.Type:
            return (type.schema(examine(type.element, within: enclosing).schema), type.empty)
        case let type as any (CaseIterable & RawRepresentable).Type: return enumeration(type)
        default: return nil
        }
    }

    private static func enumeration<Value: CaseIterable & RawRepresentable>(_ type: Value.Type)
        -> Finding
    {
        let words = type.allCases.compactMap { $0.rawValue as? String }
        let schema = words.isEmpty ? APISchema.signedInteger : APISchema.words(words)
        return (schema, type.allCases.first)
    }

    private static func decoded(
        _ type: any Decodable.Type, within enclosing: [any Decodable.Type]
    ) -> Finding {
        let probe = SchemaProbe(enclosing: enclosing + [type])
        do {
            let value = try type.init(from: probe)
            return (probe.schema((type as? any APIDescribed.Type)?.fieldDescriptions ?? [:]), value)
        } catch {
            let reason = (error as? Unsupported)?.reason ?? "must be CaseIterable or APIDescribed"
            return (APISchema.underivable("\(type) \(reason)"), nil)
        }
    }

    private func schema(_ descriptions: [String: String]) -> JSONSchema {
        if let single { return isNullable ? APISchema.nullable(single) : single }
        return APISchema.object(
            fields.map { name, schema in
                (
                    optionalFields.contains(name) ? name + "?" : name,
                    descriptions[name].map { APISchema.described(schema, $0) } ?? schema
                )
            })
    }

    private func value<Value: Decodable>(_ type: Value.Type, field: String?) -> Value? {
        let found = Self.examine(type, within: enclosing)
        if let field {
            fields.removeAll { $0.name == field }
            fields.append((field, found.schema))
        } else {
            single = found.schema
        }
        return found.value.flatMap { $0 as? Value }
    }

    private func required<Value: Decodable>(_ type: Value.Type, field: String?) throws -> Value {
        if let value = value(type, field: field) { return value }
        throw Unsupported(reason: "contains \(type), which must be CaseIterable or have a sample")
    }

    private static let needsSchema = Unsupported(reason: "must state its schema")

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedDecodingContainer<Key> {
        KeyedDecodingContainer(Fields(probe: self))
    }
    func unkeyedContainer() throws -> any UnkeyedDecodingContainer { throw Self.needsSchema }
    func singleValueContainer() -> any SingleValueDecodingContainer { Single(probe: self) }

    private struct Single: SingleValueDecodingContainer {
        let probe: SchemaProbe
        let codingPath: [any CodingKey] = []

        func decodeNil() -> Bool {
            probe.isNullable = true
            return false
        }
        func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
            try probe.required(type, field: nil)
        }
    }

    private struct Fields<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let probe: SchemaProbe
        let codingPath: [any CodingKey] = []
        let allKeys: [Key] = []

        /// Only an optional field is asked for before it is read.
        func contains(_ key: Key) -> Bool {
            probe.optionalFields.insert(key.stringValue)
            return true
        }
        func decodeNil(forKey key: Key) -> Bool { false }
        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
            try probe.required(type, field: key.stringValue)
        }
        func decodeIfPresent<Value: Decodable>(_ type: Value.Type, forKey key: Key) -> Value? {
            contains(key) ? probe.value(type, field: key.stringValue) : nil
        }
        func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type, forKey key: Key) throws
            -> KeyedDecodingContainer<Nested>
        { throw needsSchema }
        func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
            throw needsSchema
        }
        func superDecoder() throws -> any Decoder { throw needsSchema }
        func superDecoder(forKey key: Key) throws -> any Decoder { throw needsSchema }
    }
}

/// A generic container whose schema follows from that of its elements.
private protocol ProbedCollection {
    static var element: any Decodable.Type { get }
    static var empty: Self { get }
    static func schema(_ element: JSONSchema) -> JSONSchema
}

extension Array: ProbedCollection where Element: Decodable {
    fileprivate static var element: any Decodable.Type { Element.self }
    fileprivate static var empty: Self { [] }
    fileprivate static func schema(_ element: JSONSchema) -> JSONSchema { APISchema.list(element) }
}

extension Set: ProbedCollection where Element: Decodable {
    fileprivate static var element: any Decodable.Type { Element.self }
    fileprivate static var empty: Self { [] }
    fileprivate static func schema(_ element: JSONSchema) -> JSONSchema { APISchema.list(element) }
}

extension Dictionary: ProbedCollection where Key: CodingKeyRepresentable, Value: Decodable {
    fileprivate static var element: any Decodable.Type { Value.self }
    fileprivate static var empty: Self { [:] }
    fileprivate static func schema(_ element: JSONSchema) -> JSONSchema { APISchema.map(element) }
}

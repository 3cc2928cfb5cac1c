import FHIR

/// The former name of `JSONSchema`.
package typealias JSONTree = JSONSchema

extension JSONSchema {
    /// A JSON string.
    package static func text(_ text: String) -> Self { Self(.string(text)) }
    /// A JSON number.
    package static func number(_ number: Int) -> Self { Self(number.jsonValue) }
    /// A JSON boolean.
    package static func flag(_ flag: Bool) -> Self { Self(.boolean(flag)) }
    /// A JSON array.
    package static func list(_ items: [Self]) -> Self { Self(.array(items.map(\.json))) }
    /// A JSON object.
    package static func object(_ members: [(String, Self)]) -> Self {
        Self(.members(members.map { ($0, $1.json) }))
    }
}

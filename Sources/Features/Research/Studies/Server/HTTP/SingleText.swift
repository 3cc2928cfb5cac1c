package import CairnKit

/// An optional text field of a request that also takes a number, and a list of at most one value.
@propertyWrapper
package struct SingleText: Codable, Sendable, APIDescribed {
    package var wrappedValue: String?

    package static var schema: JSONSchema? { Lenient.schema }

    package init(wrappedValue: String?) { self.wrappedValue = wrappedValue }

    package init(from decoder: any Decoder) throws {
        let values = try LenientList(from: decoder).wrappedValue
        guard values.count <= 1 else {
            let name = decoder.codingPath.last?.stringValue ?? "the field"
            throw NodeError(.badRequest, "\(name) takes one value")
        }
        wrappedValue = values.first
    }
}

extension KeyedDecodingContainer {
    /// Lets the field be absent.
    package func decode(_ type: SingleText.Type, forKey key: Key) throws -> SingleText {
        try decodeIfPresent(type, forKey: key) ?? SingleText(wrappedValue: nil)
    }
}

extension KeyedEncodingContainer {
    /// Leaves the field out if it is `nil` or empty.
    package mutating func encode(_ value: SingleText, forKey key: Key) throws {
        try encode(Lenient(wrappedValue: value.wrappedValue), forKey: key)
    }
}

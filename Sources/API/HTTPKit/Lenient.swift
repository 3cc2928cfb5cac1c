import FoundationEssentials

/// An optional text field of a request that also takes a number, such as an id or an amount.
@propertyWrapper
package struct Lenient: Codable, Sendable, APIDescribed {
    package var wrappedValue: String?

    package static var schema: JSONSchema? {
        APISchema.anyOf([APISchema.string, APISchema.decimal])
    }

    package init(wrappedValue: String?) { self.wrappedValue = wrappedValue }

    package init(from decoder: any Decoder) throws {
        let value = try decoder.singleValueContainer()
        guard !value.decodeNil() else { return }
        do { wrappedValue = try value.decode(String.self) } catch {
            wrappedValue = try value.decode(Decimal.self).description
        }
    }

    package func encode(to encoder: any Encoder) throws { try wrappedValue.encode(to: encoder) }
}

/// A list of such texts, which also takes one of them alone. It is empty if it is absent.
@propertyWrapper
package struct LenientList: Codable, Sendable, APIDescribed {
    package var wrappedValue: [String]

    package static var schema: JSONSchema? {
        APISchema.anyOf([APISchema.of([Lenient].self), APISchema.of(Lenient.self)])
    }

    package init(wrappedValue: [String]) { self.wrappedValue = wrappedValue }

    package init(from decoder: any Decoder) throws {
        let items = try (try? [Lenient](from: decoder)) ?? [Lenient(from: decoder)]
        wrappedValue = items.compactMap(\.wrappedValue)
    }

    package func encode(to encoder: any Encoder) throws { try wrappedValue.encode(to: encoder) }
}

extension KeyedDecodingContainer {
    /// Lets the field be absent.
    package func decode(_ type: Lenient.Type, forKey key: Key) throws -> Lenient {
        try decodeIfPresent(type, forKey: key) ?? Lenient(wrappedValue: nil)
    }

    /// Lets the field be absent.
    package func decode(_ type: LenientList.Type, forKey key: Key) throws -> LenientList {
        try decodeIfPresent(type, forKey: key) ?? LenientList(wrappedValue: [])
    }
}

extension KeyedEncodingContainer {
    /// Leaves the field out if it is `nil` or empty.
    package mutating func encode(_ value: Lenient, forKey key: Key) throws {
        if let text = value.wrappedValue, !text.isEmpty { try encode(text, forKey: key) }
    }
}

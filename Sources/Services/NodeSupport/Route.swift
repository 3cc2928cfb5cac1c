/// A route of the JSON API with the types of its bodies. The server's endpoint, its OpenAPI entry
/// and the command line's request are all made from one such value.
package struct Route<Input: Codable & Sendable, Output: Codable & Sendable>: Sendable {
    package let method: RouteMethod
    /// The path, with placeholders in braces: `/api/v1/trials/{id}`.
    package let pattern: String

    package init(_ method: RouteMethod, _ pattern: String) {
        self.method = method
        self.pattern = pattern
    }
}

/// The HTTP method of a route.
package enum RouteMethod: String, Sendable {
    case get = "GET"
    case post = "POST"
    case put = "PUT"
    case patch = "PATCH"
    case delete = "DELETE"
}

/// The input or output of a route that has none.
package struct NoBody: Codable, Sendable {
    package init() {}
}

/// A field that is written as `null` when it is `nil`. A plain optional is left out.
@propertyWrapper
package struct Nullable<Value: Codable & Sendable>: Codable, Sendable {
    package var wrappedValue: Value?

    package init(wrappedValue: Value?) { self.wrappedValue = wrappedValue }
    package init(from decoder: any Decoder) throws { wrappedValue = try Value?(from: decoder) }
    package func encode(to encoder: any Encoder) throws { try wrappedValue.encode(to: encoder) }
}

extension Nullable: Equatable where Value: Equatable {}

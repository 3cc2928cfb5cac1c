/// The method, path and body types of one operation of the JSON API.
///
/// The server's endpoint, its OpenAPI entry and the client's request are all made from the same
/// route, so the compiler checks that they agree. Use ``NoBody`` for an absent request or response
/// body.
///
/// ```swift
/// static let list = Route<NoBody, ReleaseList>(.get, "/api/v1/releases")
/// static let prepare = Route<WantedFile, StoredTerms>(.post, "/api/v1/releases")
/// ```
///
/// Serve a route with `Endpoint.json`, and build a request with `call`, as in
/// `ReleaseRoutes.prepare.call(body: wanted)`. URLs are logged, so put patient data in the body.
/// The OpenAPI schemas are derived from the types: make their enums `CaseIterable`, and a type with
/// custom coding `APIDescribed`.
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

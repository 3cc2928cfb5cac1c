package import HTTPTypes
package import Hummingbird
package import NodeSupport

/// One operation of the HTTP API: its method and path, permission, OpenAPI entry and handler.
///
/// A feature lists its endpoints in ``EndpointProvider/endpoints``. Use `json` for a typed `Route`,
/// `page` for a console page, `form` for a console form, and the initialiser for other responses,
/// such as files.
///
/// ```swift
/// package static let endpoints: [Endpoint] = [
///     .json(
///         ReleaseRoutes.list, name: "releases", permission: .everyone, traits: [.onRecords],
///         summary: "Release requests made by the caller or addressed to them."
///     ) { try await ReleaseHandler($0).list() }
/// ]
/// ```
///
/// The server checks the permission, which has no default, before it calls the handler. That
/// decides only who may call the endpoint: access to each record is decided by the handler's
/// `reader`. An endpoint that reads or writes health records needs ``Traits/onRecords``.
package final class Endpoint: Sendable {
    /// Answers a request that is authenticated and permitted.
    package typealias Handler = @Sendable (RouteContext) async throws -> Response

    /// How the server treats the requests, beyond checking the permission.
    package struct Traits: OptionSet, Sendable {
        package let rawValue: Int

        package init(rawValue: Int) { self.rawValue = rawValue }

        /// Answered with a page, failures included.
        package static let page = Traits(rawValue: 1 << 0)
        /// Reachable with a token that a person gave an application.
        package static let forApplications = Traits(rawValue: 1 << 1)
        /// Reads or writes health records: it needs a purpose of use, a refusal is audited, and it
        /// waits until a restored node has caught up.
        package static let onRecords = Traits(rawValue: 1 << 2)
        /// Access is decided per record, so that a suspended person can still use break-glass.
        package static let inEmergencies = Traits(rawValue: 1 << 3)
        /// A success concerns only the record that the request names or writes, so it reveals
        /// nothing hidden and its time is not quantized. Bundle entries are quantized individually.
        package static let onOneRecord = Traits(rawValue: 1 << 4)
        /// A stream that pages open automatically, so it does not keep a session alive.
        package static let stream = Traits(rawValue: 1 << 5)
        /// Asked by load balancers, which may send no Host header.
        package static let health = Traits(rawValue: 1 << 6)
        /// Takes the query parameter `wait=final`.
        package static let waitsForFinal = Traits(rawValue: 1 << 7)
        /// CORS: every site may read the response. The path must have no placeholder.
        package static let anyOrigin = Traits(rawValue: 1 << 8)
        /// CORS: the sites of registered applications may. The path must have no placeholder.
        package static let applicationOrigins = Traits(rawValue: 1 << 9)
        /// In a console session, a signature in `Cairn-Own-Key` counts as the person's own key.
        package static let ownKeyInSession = Traits(rawValue: 1 << 10)
        /// Answered in the reader's language (docs/guides/languages.md).
        package static let translated = Traits(rawValue: 1 << 11)
        /// Like `translated`, but only for patients and guardians, since staff see other content.
        package static let translatedForPatients = Traits(rawValue: 1 << 12)
        /// A FHIR write that honours `X-Provenance` and `If-Unmodified-Since`.
        package static let takesWriteHeaders = Traits(rawValue: 1 << 13)
        /// A privacy officer's work that this node alone decides. Administrators do it while their
        /// member has no officer.
        package static let actingOfficer = Traits(rawValue: 1 << 14)
    }

    package let method: HTTPRequest.Method
    /// The path pattern. `{id}` matches any one segment, and a final placeholder with `...` matches
    /// one or more.
    package var pattern: String { path.text }
    /// The OpenAPI `operationId`.
    package let operation: String
    package let permission: Permissions.Rule
    package let traits: Traits
    package let documentation: @Sendable () -> APIOperation
    let handler: Handler
    let path: PathPattern

    package init(
        _ method: HTTPRequest.Method, _ pattern: String, name: String, permission: Permissions.Rule,
        traits: Traits = [], documentation: @autoclosure @escaping @Sendable () -> APIOperation,
        handler: @escaping Handler
    ) {
        self.method = method
        path = PathPattern(pattern)
        operation = name
        self.permission = permission
        self.traits = traits
        self.documentation = documentation
        self.handler = handler
    }
}

/// A feature with routes in the HTTP API.
package protocol EndpointProvider: Feature {
    /// In any order: where two patterns fit a path, the more literal one wins.
    static var endpoints: [Endpoint] { get }
    /// Named schemas to which their documentation refers.
    static var schemas: [(String, JSONSchema)] { get }
    /// Set if its routes follow a standard's own conventions.
    static var standardAPI: StandardAPI? { get }

    /// Called once when the server is made, before any request.
    static func prepare(_ handlers: Handlers)
}

extension EndpointProvider {
    package static var schemas: [(String, JSONSchema)] { [] }
    package static var standardAPI: StandardAPI? { nil }
    package static func prepare(_ handlers: Handlers) {}
}

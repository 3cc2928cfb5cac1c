package import AccessPolicy
package import FeatureKit
package import Identity
package import NodeSupport
package import RecordStore

/// One request, and the server that answers it.
package struct RouteContext: Sendable {
    package let handlers: Handlers
    package let call: Call
    /// Whether its readers are `RecordReader.forRound`.
    package var isForRound = false

    package init(_ handlers: Handlers, _ call: Call) {
        self.handlers = handlers
        self.call = call
    }
}

/// A type whose methods answer a feature's HTTP requests.
///
/// An ``Endpoint`` creates one value for each request, so state that outlives a request belongs in
/// a service. A conforming struct stores only the context; the protocol provides `caller`,
/// `reader`, `node`, `services` and `parameters`.
///
/// ```swift
/// struct PatientHandler: RouteHandler {
///     let context: RouteContext
///
///     /// GET /api/v1/patients/{id}/name
///     func name() async throws -> NameResponse {
///         let patient = try await reader.read(type: "Patient", id: call.argument(0))
///         return NameResponse(text: try patient.parsed().displayName)
///     }
/// }
/// ```
///
/// Read records through `reader`, which applies the access decision and collects audit events;
/// `records` does neither. Throw a `NodeError` to send an error response.
package protocol RouteHandler: Sendable {
    var context: RouteContext { get }
    init(context: RouteContext) throws
}

extension RouteHandler {
    package init(_ context: RouteContext) throws { try self.init(context: context) }

    /// What all routes share, such as sessions and the configuration.
    package var handlers: Handlers { context.handlers }
    package var call: Call { context.call }
    package var node: CairnNode { context.handlers.node }
    package var records: Records { node.records }
    package var services: FeatureServices { node.services }
    /// Throws on an open route, if the request is not authenticated.
    package var caller: Caller { get throws { try call.requireCaller() } }
    /// The caller's view of the records: it applies the access decision and writes audit events.
    package var reader: RecordReader {
        get throws {
            let reader = try handlers.reader(call)
            return context.isForRound ? reader.forRound() : reader
        }
    }
    /// The query's parameters.
    package var parameters: FHIRParameters { get throws { FHIRParameters(try call.parameters()) } }

    /// Milliseconds since 1970.
    package func clock() -> UInt64 { context.handlers.clock() }

    /// Throws if the request has query parameters.
    package func requireNoQuery() throws { try parameters.requireOnly([]) }
}

extension RouteContext: RouteHandler {
    package init(context: RouteContext) { self = context }
    package var context: RouteContext { self }
}

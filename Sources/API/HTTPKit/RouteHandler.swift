package import AccessPolicy
package import FeatureKit
package import Identity
package import NodeSupport
package import RecordStore

/// One request, and the server that answers it.
package struct RouteContext: Sendable {
    package let handlers: Handlers
    package let call: Call

    package init(_ handlers: Handlers, _ call: Call) {
        self.handlers = handlers
        self.call = call
    }
}

/// A feature's own type whose methods answer requests. One value is made for each request.
///
///     struct TrialHandler: RouteHandler {
///         let context: RouteContext
///         func list() async throws -> TrialList { try await node.trials.list(for: caller) }
///     }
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
    package var reader: RecordReader { get throws { try handlers.reader(call) } }
    /// The query's parameters.
    package var parameters: FHIRParameters { get throws { FHIRParameters(try call.parameters()) } }

    /// Milliseconds since 1970.
    package func clock() -> UInt64 { context.handlers.clock() }

    /// Refuses a query where the route takes none.
    package func requireNoQuery() throws { try parameters.requireOnly([]) }
}

extension RouteContext: RouteHandler {
    package init(context: RouteContext) { self = context }
    package var context: RouteContext { self }
}

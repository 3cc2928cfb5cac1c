package import FeatureKit
import HTTPTypes
package import Hummingbird
package import Identity
import LedgerRuntime
package import Logging
import NodeSupport
import OfflineWrites
package import RecordStore

/// What all routes of a server share. A feature reaches it through its `RouteHandler`.
package final class Handlers: Sendable {
    package let node: CairnNode
    package let routes: RouteTable
    package let configuration: GatewayConfiguration
    package let audience: String
    /// Milliseconds since 1970.
    package let clock: @Sendable () -> UInt64
    package let metrics: PrometheusRegistry
    package let logger: Logger
    package let lifecycle: GatewayLifecycle
    package let sessions: Sessions
    package let cookie: SessionCookie
    package let authenticator: Authenticator
    package let live: LiveStreams
    package let answers: ResponseMemoryPool
    /// For the `previous` links of searches and histories.
    package let pages = PageTrail()
    /// For jobs that act as a caller after the request has ended.
    package let internalRequests = InternalRequests()
    /// Limits concurrent uploads, since a slow one holds its vault slot for hours.
    let fileRoom = ByteBudget(
        capacity: GatewayLimits.fileBudgetBytes, waitSeconds: GatewayLimits.fileWaitSeconds)
    /// When the gateway was created; its capabilities do not change afterwards.
    package let startedMs: UInt64

    package init(
        node: CairnNode, routes: RouteTable, configuration: GatewayConfiguration, audience: String,
        clock: @escaping @Sendable () -> UInt64, metrics: PrometheusRegistry, logger: Logger,
        lifecycle: GatewayLifecycle, sessions: Sessions, cookie: SessionCookie,
        authenticator: Authenticator, live: LiveStreams, answers: ResponseMemoryPool,
        startedMs: UInt64
    ) {
        self.node = node
        self.routes = routes
        self.configuration = configuration
        self.audience = audience
        self.clock = clock
        self.metrics = metrics
        self.logger = logger
        self.lifecycle = lifecycle
        self.sessions = sessions
        self.cookie = cookie
        self.authenticator = authenticator
        self.live = live
        self.answers = answers
        self.startedMs = startedMs
    }

    package var records: Records { node.records }
    package var tokens: TokenIssuer { node.secrets.issuer }

    package func answer(_ call: Call) async throws -> Response {
        if call.endpoint.traits.contains(.onRecords),
            let sealed = call.endpoint.method == .get
                ? node.sealedReads(for: call.caller) : node.sealedRecords
        {
            throw sealed
        }
        let (call, waitsForFinal) = try FinalWait.split(call)
        if waitsForFinal, let name = call.endpoint.channel(in: call.arguments),
            name != CairnNode.channel
        {
            return try await FinalWait.finish(handle(call), node.ledgers.require(name))
        }
        if node.outbox.isActive {
            return try await FinalWait.trackPending(node, isAsked: waitsForFinal) {
                try await handle(call)
            }
        }
        let response = try await handle(call)
        return waitsForFinal ? try await FinalWait.finish(response, node.main) : response
    }

    private func handle(_ call: Call) async throws -> Response {
        try call.requireKnownInstructions()
        let handler = call.endpoint.handler
        guard let decoding = try RequestDecoding(call) else {
            return try await handler(RouteContext(self, call))
        }
        return try await decoding.answer { try await handler(RouteContext(self, $0)) }
    }
}

package import AccessAudit
import AccessPolicy
import Console
import Crypto
import FHIRAPI
package import FeatureKit
package import HTTPKit
import Identity
import LedgerAPI
import LedgerRuntime
package import Logging
import NIOCore
import NIOSSL
package import NodeSupport
import ServiceLifecycle
import SignIn

/// The node's HTTP server: FHIR, ledger API and administration on one port, HTTP/1.1.
///
/// A graceful shutdown stops accepting, finishes the requests under way, files for some seconds,
/// and returns. Whoever runs it stops the node afterwards, so that every answer given is durable.
package struct GatewayServer: Service {
    private let configuration: GatewayConfiguration
    private let logger: Logger
    private let onReady: @Sendable (Int) async -> Void
    let responder: GatewayResponder
    private let lifecycle: GatewayLifecycle
    private let clock: @Sendable () -> UInt64
    private let replays: ReplayGuard
    private let connections: OpenConnections
    let answers = ResponseMemoryPool()
    /// Everything that is counted; the command may make it swift-metrics' backend too.
    package let metrics: PrometheusRegistry

    /// - Parameters:
    ///   - clock: milliseconds since 1970.
    ///   - onReady: called with the port once requests are taken.
    ///   - trail: creates a request's audit trail. Only `cairn bench` replaces the default, to
    ///     measure the cost of auditing.
    package init(
        node: CairnNode, configuration: GatewayConfiguration, logger: Logger,
        metrics: PrometheusRegistry = PrometheusRegistry(),
        clock: @escaping @Sendable () -> UInt64,
        onReady: @escaping @Sendable (Int) async -> Void = { _ in },
        trail: (@Sendable () -> AccessTrail)? = nil
    ) {
        self.configuration = configuration
        self.logger = logger
        self.onReady = onReady
        self.metrics = metrics
        self.clock = clock
        replays = node.replays
        connections = OpenConnections(comfortable: GatewayLimits.connectionsComfortable)
        lifecycle = GatewayLifecycle()
        let identity = node.identity
        let providers = GatewayServer.providers(node.features)
        let routes = RouteTable(providers)
        // The same at all nodes of a member, so that each accepts the others' tokens.
        let audience = "cairn/node/\(identity.firstNode)"
        let budget = ByteBudget(capacity: GatewayLimits.bodyBudgetBytes)
        let sessions = Sessions(idleMinutes: configuration.idleMinutes ?? Sessions.idleMinutes)
        let cookie = SessionCookie(node: identity.node)
        let authenticator = Authenticator(
            routes: routes, people: node.people, home: identity.member,
            tokens: node.secrets.verifier,
            replays: node.replays, sessions: sessions, cookie: cookie, audience: audience,
            address: PublicURL(said: configuration.publicURL, host: configuration.host),
            directory: node.configuration.directory,
            applications: AuthorizationServer(store: GrantFiles(node)), passkeys: node.passkeys,
            idTokens: IDTokenSigner(store: GrantFiles(keyOf: node)))
        NodeGauges.install(
            in: metrics, node: node, budget: budget, authenticator: authenticator,
            connections: connections, clock: clock)
        responder = GatewayResponder(
            handlers: Handlers(
                node: node, routes: routes, configuration: configuration, audience: audience,
                clock: clock, metrics: metrics, logger: logger,
                lifecycle: lifecycle, sessions: sessions, cookie: cookie,
                authenticator: authenticator, live: LiveStreams(), answers: answers,
                startedMs: clock()),
            budget: budget, connections: connections, trail: trail ?? { node.access.trail() })
        responder.forwarder?.attach { [responder] in
            try await responder.respond(to: $0, on: $1, from: $2)
        }
        responder.handlers.internalRequests.attach { [weak responder] in
            try await responder?.respond(to: $0, on: nil, from: $1)
        }
        for provider in providers { provider.prepare(responder.handlers) }
    }

    /// What its routes share.
    package var handlers: Handlers { responder.handlers }

    /// The endpoints of every node, and those of its features.
    package static func providers(_ features: [any Feature.Type]) -> [any EndpointProvider.Type] {
        [LedgerEndpoints.self, SignInEndpoints.self, ConsoleEndpoints.self, FHIREndpoints.self]
            + features.all((any EndpointProvider.Type).self)
    }

    /// Serves until a graceful shutdown or cancellation.
    ///
    /// - Throws: `ListenFailure` where the address cannot be taken.
    package func run() async throws {
        try handlers.authenticator.address.path.requireFree(in: handlers.routes)
        try responder.authenticator.applications.open()
        try await Task.sleep(for: .milliseconds(untilStartMs))
        let certificate = responder.handlers.node.services.all(ServerCertificate.self).first
        // Each connection takes the current certificate.
        let server = HTTPServer(
            connections,
            tls: certificate.map { certificate in
                { @Sendable in NIOSSLServerHandler(context: certificate.context) }
            },
            isSecure: certificate != nil, clock: clock
        ) { [responder] in try await responder.respond(to: $0, on: $1, from: nil) }
        do {
            // Also on cancellation after a node failure, or open connections would keep it alive.
            try await withTaskCancellationOrGracefulShutdownHandler {
                try await withThrowingTaskGroup(of: Void.self) { group in
                    group.addTask { [responder] in await responder.handlers.tendApplications() }
                    group.addTask { [logger] in try await certificate?.follow(logger) }
                    defer { group.cancelAll() }
                    try await server.run(
                        host: configuration.host, port: configuration.port,
                        backlog: GatewayLimits.backlog,
                        connectionsMax: GatewayLimits.connectionsMax, logger: logger
                    ) { port in
                        lifecycle.move(to: .ready)
                        logger.info("serving", metadata: ["port": "\(port)"])
                        await onReady(port)
                    }
                }
            } onCancelOrGracefulShutdown: {
                lifecycle.move(to: .stopping)
                lifecycle.transfers.endSoon()
                logger.info("stopping: finishing the requests in progress")
            }
        } catch let error as IOError where lifecycle.phase == .starting {
            throw ListenFailure(
                host: configuration.host, port: configuration.port, errnoCode: error.errnoCode)
        }
        lifecycle.move(to: .stopping)
        logger.info("stopped serving")
    }

    /// The rest of the second in which an earlier process may have accepted requests, since
    /// signatures from that second are refused. Capped at a second in case the clock was set back.
    private var untilStartMs: UInt64 {
        let startMs = UInt64(clamping: replays.startSeconds) * 1_000
        let now = clock()
        return startMs > now ? min(startMs - now, 1_000) : 0
    }
}

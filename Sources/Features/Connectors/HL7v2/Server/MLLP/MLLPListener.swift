package import CairnKit
import HL7v2Parser
import NIOCore
import NIOPosix
import NIOSSL
import NIOTLS
import ServiceLifecycle

/// Takes HL7 v2 messages over MLLP. Those of one connection are stored and answered in order.
package final class MLLPListener: Service {
    private let server: NIOAsyncChannel<MLLPChannel, Never>
    private let interfaces: [HL7Interface]
    private let node: CairnNode
    private let logger: Logger
    /// The number of open connections.
    private let count = Atomic(0)

    /// Each may hold one message in memory. Interfaces keep one connection for each feed.
    private static let connectionsMax = 128
    /// A connection that has shown no certificate by then is closed.
    private static let handshakeTime = TimeAmount.seconds(10)

    /// The port that it listens on.
    package var port: Int { server.channel.localAddress?.port ?? 0 }

    /// Starts to listen. Connections wait until `run` is called, which must follow.
    ///
    /// - Parameter others: further interfaces at this address, which have no `conflict`.
    package init(
        _ address: MLLPSettings.Address, _ settings: MLLPSettings, and others: [MLLPSettings] = [],
        node: CairnNode, logger: Logger
    ) async throws {
        let interfaces = try ([settings] + others).map { try node.hl7Interfaces.open($0, logger) }
        self.interfaces = interfaces
        self.node = node
        self.logger = logger
        let clock = node.records.clock
        server = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelOption(.socketOption(.so_keepalive), value: 1)
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            .bind(host: address.host, port: address.port) { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let context = try settings.current.serverContext() {
                        try Self.secure(channel, context, interfaces, clock)
                    }
                    return try MLLPChannel(wrappingChannelSynchronously: channel)
                }
            }
    }

    private static func secure(
        _ channel: any Channel, _ context: NIOSSLContext, _ interfaces: [HL7Interface],
        _ clock: @escaping @Sendable () -> UInt64
    ) throws {
        let peer = channel.remoteAddress?.ipAddress ?? ""
        let deadline = channel.eventLoop.scheduleTask(in: handshakeTime) {
            channel.close(promise: nil)
        }
        let tls = NIOSSLServerHandler(context: context) { chain, verdict in
            let seconds = Int(clock() / 1_000)
            guard let shown = chain.first,
                interfaces.contains(where: { $0.settings.current.senders[shown] != nil }),
                shown.notValidBefore <= seconds, seconds <= shown.notValidAfter
            else {
                for one in interfaces { one.refuse(peer, "its certificate is unknown or expired") }
                return verdict.succeed(.failed)
            }
            verdict.succeed(.certificateVerified)
        }
        try channel.pipeline.syncOperations.addHandlers(tls, HandshakeWatcher(deadline: deadline))
    }

    /// Serves until a graceful shutdown or cancellation.
    package func run() async throws {
        logger.notice("listening for HL7 v2 messages", metadata: ["port": "\(port)"])
        try await withGracefulShutdownHandler {
            try await server.executeThenClose { connections in
                try await withThrowingDiscardingTaskGroup { group in
                    for try await connection in connections {
                        let isAdmitted = admits(connection.channel)
                        group.addTask {
                            // If the connection breaks, the sender has to reopen it.
                            try? await self.serve(connection, isAdmitted: isAdmitted)
                            if isAdmitted { self.count.subtract(1, ordering: .relaxed) }
                        }
                    }
                }
            }
        } onGracefulShutdown: {
            self.server.channel.close(promise: nil)
        }
    }

    /// Counts a connection, unless it is refused.
    private func admits(_ connection: any Channel) -> Bool {
        let peer = connection.remoteAddress?.ipAddress ?? ""
        let isListed = interfaces.contains { $0.settings.plainFrom?.contains(peer) ?? true }
        guard isListed, count.load(ordering: .relaxed) < Self.connectionsMax else {
            let reason = isListed ? "too many MLLP connections" : "it is not in plainFrom"
            for interface in interfaces { interface.refuse(peer, reason) }
            return false
        }
        count.add(1, ordering: .relaxed)
        return true
    }

    private func serve(_ connection: MLLPChannel, isAdmitted: Bool) async throws {
        try await withGracefulShutdownHandler {
            try await connection.executeThenClose { inbound, outbound in
                guard isAdmitted else { return }
                var framer = MLLPFramer()
                var known = MessageReceiver?.none
                for try await buffer in inbound {
                    if known == nil { known = try await receiver(for: connection.channel) }
                    guard let receiver = known else { return }
                    for frame in framer.take(Array(buffer.readableBytesView)) {
                        let answer = await receiver.answer(frame)
                        if !answer.isEmpty { try await outbound.write(ByteBuffer(bytes: answer)) }
                    }
                }
            }
        } onGracefulShutdown: {
            // A message that is being stored is still stored. The sender's resend gets the
            // acknowledgement.
            connection.channel.close(promise: nil)
        }
    }

    private func receiver(for connection: any Channel) async throws -> MessageReceiver? {
        let peer = connection.remoteAddress?.ipAddress ?? "client"
        let isPlain = interfaces[0].settings.senders.isEmpty
        let shown = isPlain ? nil : try await connection.nioSSL_peerCertificate().get()
        for interface in interfaces where interface.settings.plainFrom?.contains(peer) ?? true {
            let settings = interface.settings
            guard
                let person = isPlain
                    ? settings.user : shown.flatMap({ settings.current.senders[$0] })
            else { continue }
            let place = settings.isImplicit ? "MLLP " : MLLPSettings.source(settings.name)
            let user = MLLPUser(
                person: person, fingerprint: try shown.map { Digest.sha256(try $0.toDERBytes()) },
                workstation: place + peer)
            return MessageReceiver(node: node, interface: interface, user: user)
        }
        return nil
    }
}

/// Cancels a deadline when the TLS handshake is complete.
private final class HandshakeWatcher: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let deadline: Scheduled<Void>

    init(deadline: Scheduled<Void>) { self.deadline = deadline }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .handshakeCompleted = event as? TLSUserEvent { deadline.cancel() }
        context.fireUserInboundEventTriggered(event)
    }
}

package import FeatureKit
import HL7v2Parser
import LedgerCore
package import Logging
import NIOCore
import NIOPosix
import NIOSSL
import NIOTLS
import RecordStore
import ServiceLifecycle
import Synchronization

/// Takes HL7 v2 messages over MLLP. Those of one connection are stored and answered in order.
package final class MLLPListener: Service {
    private let server: NIOAsyncChannel<MLLPChannel, Never>
    private let settings: MLLPSettings
    private let receiver: MessageReceiver
    /// Of open connections.
    private let count = Atomic(0)

    /// Each may hold one message in memory. Interfaces keep one connection for each feed.
    private static let connectionsMax = 128
    /// A connection that has shown no certificate by then is closed.
    private static let handshakeTime = TimeAmount.seconds(10)

    /// The port that it listens on.
    package var port: Int { server.channel.localAddress?.port ?? 0 }

    /// Starts to listen. Connections wait until `run` is called, which must follow.
    package init(
        _ address: MLLPSettings.Address, _ settings: MLLPSettings, node: CairnNode, logger: Logger
    ) async throws {
        (self.settings, receiver) = (settings, MessageReceiver(node: node, logger: logger))
        let (context, clock) = (try settings.serverContext(), node.records.clock)
        server = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelOption(.socketOption(.so_keepalive), value: 1)
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            .bind(host: address.host, port: address.port) { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let context { try Self.secure(channel, context, settings, logger, clock) }
                    return try MLLPChannel(wrappingChannelSynchronously: channel)
                }
            }
    }

    private static func secure(
        _ channel: any Channel, _ context: NIOSSLContext, _ settings: MLLPSettings,
        _ logger: Logger, _ clock: @escaping @Sendable () -> UInt64
    ) throws {
        let peer = channel.remoteAddress?.ipAddress ?? ""
        let deadline = channel.eventLoop.scheduleTask(in: handshakeTime) {
            channel.close(promise: nil)
        }
        let tls = NIOSSLServerHandler(context: context) { chain, verdict in
            let seconds = Int(clock() / 1_000)
            guard let shown = chain.first, settings.senders[shown] != nil,
                shown.notValidBefore <= seconds, seconds <= shown.notValidAfter
            else {
                logger.warning(
                    "an MLLP client's certificate is unknown or expired",
                    metadata: ["from": "\(peer)"])
                return verdict.succeed(.failed)
            }
            verdict.succeed(.certificateVerified)
        }
        try channel.pipeline.syncOperations.addHandlers(tls, HandshakeWatcher(deadline: deadline))
    }

    /// Serves until a graceful shutdown or cancellation.
    package func run() async throws {
        receiver.logger.notice("listening for HL7 v2 messages", metadata: ["port": "\(port)"])
        try await withGracefulShutdownHandler {
            try await server.executeThenClose { connections in
                try await withThrowingDiscardingTaskGroup { group in
                    for try await connection in connections {
                        let isAdmitted =
                            count.add(1, ordering: .relaxed).newValue <= Self.connectionsMax
                        group.addTask {
                            // A broken connection is the sender's to open again.
                            try? await self.serve(connection, isAdmitted: isAdmitted)
                            self.count.subtract(1, ordering: .relaxed)
                        }
                    }
                }
            }
        } onGracefulShutdown: {
            self.server.channel.close(promise: nil)
        }
    }

    private func serve(_ connection: MLLPChannel, isAdmitted: Bool) async throws {
        try await withGracefulShutdownHandler {
            try await connection.executeThenClose { inbound, outbound in
                guard isAdmitted else {
                    return receiver.logger.warning("too many MLLP connections")
                }
                var (framer, known) = (MLLPFramer(), MLLPUser?.none)
                for try await buffer in inbound {
                    if known == nil { known = try await user(of: connection.channel) }
                    guard let user = known else { return }
                    for frame in framer.take(Array(buffer.readableBytesView)) {
                        let answer = await receiver.answer(frame, from: user)
                        if !answer.isEmpty { try await outbound.write(ByteBuffer(bytes: answer)) }
                    }
                }
            }
        } onGracefulShutdown: {
            // A message that is being stored is stored. Its resent copy gets the acknowledgement.
            connection.channel.close(promise: nil)
        }
    }

    private func user(of channel: any Channel) async throws -> MLLPUser? {
        let place = "MLLP \(channel.remoteAddress?.ipAddress ?? "client")"
        guard !settings.senders.isEmpty else {
            return settings.user.map { MLLPUser(person: $0, workstation: place) }
        }
        guard let shown = try await channel.nioSSL_peerCertificate().get(),
            let person = settings.senders[shown]
        else { return nil }
        return MLLPUser(
            person: person, fingerprint: Digest.sha256(try shown.toDERBytes()), workstation: place)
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

import ClientKit
import Foundation
import Identity
import LedgerCore
import NIOCore
import NIOPosix
import NIOSSL
import NodeSupport
import Testing

/// A node that answers a byte at a time, and is never silent.
private final class SlowNode: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private var answers = false

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !answers else { return }
        answers = true
        let channel = context.channel
        let head = "HTTP/1.1 200 OK\r\ncontent-length: 1000\r\n\r\n"
        channel.writeAndFlush(ByteBuffer(string: head), promise: nil)
        context.eventLoop.scheduleRepeatedTask(
            initialDelay: .zero, delay: .milliseconds(20)
        ) { task in
            guard channel.isActive else { return task.cancel() }
            channel.writeAndFlush(ByteBuffer(string: "1"), promise: nil)
        }
    }
}

/// A node at the end of a slow connection, over which a message takes twelve seconds. It answers
/// once it has everything.
private final class FarNode: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let bytes: Int
    private var taken = 0
    /// How much it takes until it pauses for a second.
    private var pauseAt = 1

    init(_ bytes: Int) { self.bytes = bytes }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let before = taken
        let channel = context.channel
        taken += unwrapInboundIn(data).readableBytes
        if before < pauseAt, taken >= pauseAt {
            pauseAt += bytes / 12
            _ = channel.setOption(.autoRead, value: false)
            context.eventLoop.scheduleTask(in: .seconds(1)) {
                _ = channel.setOption(.autoRead, value: true)
            }
        }
        guard before < bytes, taken >= bytes else { return }
        let answer = "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok"
        channel.writeAndFlush(ByteBuffer(string: answer), promise: nil)
    }
}

/// Other members' nodes that are slow, or far away.
@Suite("Slow peers", .timeLimit(.minutes(5)))
struct SlowPeerTests {
    /// Runs `body` with the address of a node that does as `handler` does.
    private static func with(
        _ handler: @escaping @Sendable () -> any ChannelInboundHandler,
        _ body: (HTTPURL, @escaping @Sendable () -> NodeCertificate) async throws -> Void
    ) async throws {
        let keys = try NodeKeys.generate()
        let authority = try CertificateAuthority.create(
            memberName: "Slow", key: keys.authority, now: Date())
        var random = SystemRandomNumberGenerator()
        let certificates = try NodeCertificates(
            keys: keys, authority: authority.certificate.der, node: Identifier(using: &random),
            hosts: ["127.0.0.1"], clock: { PeerTests.now() })
        let shown = certificates.current
        let tls = try NIOSSLContext(
            configuration: .makeServerConfiguration(
                certificateChain: [
                    .certificate(try NIOSSLCertificate(bytes: shown.certificate, format: .der))
                ],
                privateKey: .privateKey(
                    try NIOSSLPrivateKey(bytes: shown.privateKey, format: .der))))
        let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    try pipeline.addHandler(NIOSSLServerHandler(context: tls))
                    try pipeline.addHandler(handler())
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        let port = try #require(listener.localAddress?.port)
        let server = try #require(HTTPURL(base: "https://127.0.0.1:\(port)"))
        try await body(server) { certificates.current }
        try await listener.close()
    }

    /// Other calls wait behind it, such as those to the other escrow holders.
    @Test func endlessPeerResponseTimesOut() async throws {
        try await Self.with({ SlowNode() }) { server, certificate in
            var client = try PeerClient(
                server: server, certificate: certificate, check: { _ in })
            client.patienceMs = 500
            var isLeft = false
            do throws(PeerError) {
                _ = try await client.post("/peer/v1/escrow/sets", [1], answerBytesMax: 1_000)
            } catch {
                if case .broken = error { isLeft = true }
            }
            #expect(isLeft)
            await client.shutdown()
        }
    }

    /// Such as a file that is shared: whoever gave up on its way would do so each time.
    @Test func aLargeMessageGetsThroughASlowConnection() async throws {
        let message = [UInt8](repeating: 7, count: 12 << 20)
        try await Self.with({ FarNode(message.count) }) { server, certificate in
            let client = try PeerClient(
                server: server, certificate: certificate, check: { _ in })
            let answer: [UInt8]
            do throws(PeerError) {
                answer = try await client.post("/peer/v1/copies", message)
            } catch {
                answer = Array("\(error)".utf8)
            }
            #expect(String(decoding: answer, as: UTF8.self) == "ok")
            await client.shutdown()
        }
    }
}

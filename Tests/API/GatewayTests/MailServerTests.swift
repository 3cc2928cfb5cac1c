import ClientKit
import NIOCore
import NIOPosix
import Testing

/// A mail server with somebody on the way, who puts an answer of their own behind the last one that
/// comes in the clear.
private final class IntrudedMailServer: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    func channelActive(context: ChannelHandlerContext) { say("220 mail", context) }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let isGreeting = String(buffer: unwrapInboundIn(data)).hasPrefix("EHLO")
        say(isGreeting ? "250 STARTTLS" : "220 go\r\n250 taken", context)
    }

    private func say(_ text: String, _ context: ChannelHandlerContext) {
        context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: text + "\r\n")), promise: nil)
    }
}

@Suite("Mail servers", .timeLimit(.minutes(5))) struct MailServerTests {
    @Test func dataInjectedBeforeSTARTTLSIsRefused() async throws {
        let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(IntrudedMailServer())
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        let address = try #require(MailAddress("cairn@hospital.example"))
        let server = try MailServer(
            host: "localhost", port: try #require(listener.localAddress?.port), startTLS: true,
            sender: address, account: nil, certificates: nil)
        let refused = await #expect(throws: MailServer.Refusal.self) {
            try await server.send(to: address, subject: "x", [], date: "x", id: "x")
        }
        #expect(refused?.description == "the mail server sent unexpected data before TLS")
        try await listener.close()
    }
}

import NIOCore
import NIOSSL

/// Goes over to TLS on a connection that begins in the clear (STARTTLS, RFC 3207), and then takes
/// itself out of the way.
///
/// Contract:
/// - Nothing is said before that but the node's domain. A server that offers no TLS, or that
///   somebody on the way keeps from offering it, gets nothing else.
/// - Nothing that came in the clear is handed on, and no byte may stand behind an answer: somebody
///   on the way could have put it there, to be taken for the server's word under TLS.
final class StartTLS: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private enum Awaited { case greeting, abilities, consent }

    private let tls: NIOSSLClientHandler
    private let domain: String
    private var awaited = Awaited.greeting
    private var answers = MailAnswers()

    /// - Parameter domain: as which the node presents itself.
    init(_ tls: NIOSSLClientHandler, domain: String) {
        self.tls = tls
        self.domain = domain
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        answers.add(unwrapInboundIn(data).readableBytesView)
        do {
            guard let lines = try answers.next(awaited == .abilities ? "250" : "220") else {
                return
            }
            guard answers.isEmpty else {
                throw MailServer.Refusal(
                    description: "the mail server sent unexpected data before TLS")
            }
            try go(on: lines, context)
        } catch {
            context.fireErrorCaught(error)
            context.close(promise: nil)
        }
    }

    private func go(on lines: [String], _ context: ChannelHandlerContext) throws {
        switch awaited {
        case .greeting:
            say("EHLO \(domain)", context)
            awaited = .abilities
        case .abilities:
            guard lines.contains(where: { $0.dropFirst(4).uppercased() == "STARTTLS" }) else {
                throw MailServer.Refusal(description: "the mail server does not offer STARTTLS")
            }
            say("STARTTLS", context)
            awaited = .consent
        case .consent:
            let pipeline = context.pipeline.syncOperations
            try pipeline.addHandler(tls, position: .before(self))
            // The server greets once: who comes next finds it as if TLS had been there before.
            context.fireChannelRead(wrapInboundOut(ByteBuffer(string: "220 TLS\r\n")))
            context.fireChannelReadComplete()
            pipeline.removeHandler(self, promise: nil)
        }
    }

    private func say(_ line: String, _ context: ChannelHandlerContext) {
        context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: line + "\r\n")), promise: nil)
    }
}

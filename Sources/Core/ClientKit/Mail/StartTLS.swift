import NIOCore
import NIOSSL

/// Upgrades a plaintext connection to TLS (STARTTLS, RFC 3207), then leaves the pipeline.
///
/// Contract:
/// - Only the node's domain is sent in plaintext, even if the server offers no TLS or an attacker
///   strips the offer.
/// - No plaintext input is passed on, and no bytes may follow a reply: an attacker could inject
///   them to be read as if sent under TLS.
final class StartTLS: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private enum Awaited { case greeting, abilities, consent }

    private let tls: NIOSSLClientHandler
    private let domain: String
    private var awaited = Awaited.greeting
    private var answers = MailAnswers()

    /// - Parameter domain: the name sent in EHLO.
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
            // The server greets only once, so synthesise a greeting for the next handler.
            context.fireChannelRead(wrapInboundOut(ByteBuffer(string: "220 TLS\r\n")))
            context.fireChannelReadComplete()
            pipeline.removeHandler(self, promise: nil)
        }
    }

    private func say(_ line: String, _ context: ChannelHandlerContext) {
        context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: line + "\r\n")), promise: nil)
    }
}

import HTTPTypes
import HummingbirdCore
import Logging
import NIOCore
import NIOHTTPTypes
import NIOSSL

/// HTTP/1.1 over TLS. Unlike Hummingbird's own, it takes the current certificate for each
/// connection, and gives requests the scheme https.
struct HTTPSChannel: ServerChildChannel {
    private let certificate: ServerCertificate
    private let http: HTTP1Channel

    static func server(
        _ certificate: ServerCertificate, _ configuration: HTTP1Channel.Configuration
    )
        -> HTTPServerBuilder
    {
        HTTPServerBuilder { responder in
            var secure = configuration
            secure.additionalChannelHandlers = {
                configuration.additionalChannelHandlers() + [SecureScheme()]
            }
            return HTTPSChannel(
                certificate: certificate,
                http: HTTP1Channel(responder: responder, configuration: secure))
        }
    }

    func setup(channel: any Channel, logger: Logger) -> EventLoopFuture<HTTP1Channel.Value> {
        channel.eventLoop.makeCompletedFuture {
            try channel.pipeline.syncOperations.addHandler(
                NIOSSLServerHandler(context: certificate.context))
        }.flatMap { http.setup(channel: channel, logger: logger) }
    }

    func handle(value: HTTP1Channel.Value, logger: Logger) async {
        await http.handle(value: value, logger: logger)
    }
}

private final class SecureScheme: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPRequestPart
    typealias InboundOut = HTTPRequestPart

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard case .head(var head) = unwrapInboundIn(data) else {
            return context.fireChannelRead(data)
        }
        head.scheme = "https"
        context.fireChannelRead(wrapInboundOut(.head(head)))
    }
}

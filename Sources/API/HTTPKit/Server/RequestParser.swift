import NIOCore
import NIOHTTP1

/// NIO's request decoder, which goes on after an offer to upgrade (RFC 9110 section 7.8).
///
/// NIO's stops there for good, and buffers all that follows. This one then replaces it.
final class RequestParser: ByteToMessageDecoder {
    typealias InboundOut = HTTPServerRequestPart

    /// Set at the end of a request for which `offersUpgrade` holds.
    var hasStopped = false
    private var decoder = RequestParser.makeDecoder()

    private static func makeDecoder() -> HTTPRequestDecoder {
        var limits = NIOHTTPDecoderLimitConfiguration()
        limits.maxHeaderFieldSize = GatewayLimits.headerBytesMax
        limits.maxHeaderListSize = GatewayLimits.headerBytesMax
        limits.maxHeaderFieldCount = GatewayLimits.headerFieldsMax
        return HTTPRequestDecoder(limitConfiguration: limits)
    }

    /// Whether NIO is certain to stop after this request. To replace a decoder that has gone on
    /// would lose the start of the next one.
    static func offersUpgrade(_ head: HTTPRequestHead) -> Bool {
        head.headers["upgrade"].contains { !$0.isEmpty }
            && head.headers["connection"].contains { options in
                options.split(separator: ",").contains {
                    $0.split(separator: " ").map { $0.lowercased() } == ["upgrade"]
                }
            }
    }

    func decoderAdded(context: ChannelHandlerContext) { decoder.decoderAdded(context: context) }

    func decoderRemoved(context: ChannelHandlerContext) { decoder.decoderRemoved(context: context) }

    func decode(context: ChannelHandlerContext, buffer: inout ByteBuffer) throws -> DecodingState {
        let state = try decoder.decode(context: context, buffer: &buffer)
        guard hasStopped else { return state }
        hasStopped = false
        decoder.decoderRemoved(context: context)
        decoder = Self.makeDecoder()
        decoder.decoderAdded(context: context)
        return .continue
    }

    func decodeLast(context: ChannelHandlerContext, buffer: inout ByteBuffer, seenEOF: Bool) throws
        -> DecodingState
    {
        try decoder.decodeLast(context: context, buffer: &buffer, seenEOF: seenEOF)
    }
}

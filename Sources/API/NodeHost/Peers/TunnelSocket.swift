import NIOCore

/// A local TCP connection whose bytes go through a tunnel. It is read only as fast as they are
/// taken.
struct TunnelSocket: AsyncSequence, Sendable {
    let channel: any Channel
    private let pieces: AsyncStream<ByteBuffer>

    /// Sets up a channel that is not active yet, on its event loop.
    init(_ channel: any Channel) throws {
        let (pieces, continuation) = AsyncStream<ByteBuffer>.makeStream()
        try channel.syncOptions?.setOption(.autoRead, value: false)
        try channel.syncOptions?.setOption(.maxMessagesPerRead, value: 1)
        try channel.pipeline.syncOperations.addHandler(Reader(continuation))
        self.channel = channel
        self.pieces = pieces
    }

    func makeAsyncIterator() -> Iterator {
        Iterator(channel: channel, pieces: pieces.makeAsyncIterator())
    }

    struct Iterator: AsyncIteratorProtocol {
        let channel: any Channel
        var pieces: AsyncStream<ByteBuffer>.Iterator

        mutating func next() async -> ByteBuffer? {
            channel.read()
            return await pieces.next()
        }
    }

    private final class Reader: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        private let continuation: AsyncStream<ByteBuffer>.Continuation

        init(_ continuation: AsyncStream<ByteBuffer>.Continuation) {
            self.continuation = continuation
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            continuation.yield(Self.unwrapInboundIn(data))
        }

        func handlerRemoved(context: ChannelHandlerContext) { continuation.finish() }
    }
}

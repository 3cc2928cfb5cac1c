import HTTPTypes
import Hummingbird
import HummingbirdCore
import NIOCore
import NIOHTTP1
import NIOHTTPTypes

/// A connection as the task that answers its requests sees it.
final class HTTPConnection: ServerChildChannelValue {
    let channel: any Channel
    let requests: RequestQueue
    private let handler: NIOLoopBound<ConnectionHandler>

    /// A body up to this size is sent in one buffer with its head. It is below the size at which
    /// `Response.write` bypasses the writer.
    private static let wholeBytesMax = 64 << 10

    /// Sets up the channel, on its event loop.
    init(_ channel: any Channel, _ connections: OpenConnections, isSecure: Bool) throws {
        let pipeline = channel.pipeline.syncOperations
        let encoder = HTTPResponseEncoder()
        let parser = RequestParser()
        // A parser that runs holds back at most one header field.
        try pipeline.addHandlers(
            encoder,
            ByteToMessageHandler(parser, maximumBufferSize: 2 * GatewayLimits.headerBytesMax))
        self.channel = channel
        requests = RequestQueue(channel)
        let handler = ConnectionHandler(
            requests, connections, isSecure: isSecure, parser: parser,
            encoder: try pipeline.context(handler: encoder))
        try pipeline.addHandler(handler)
        self.handler = NIOLoopBound(handler, eventLoop: channel.eventLoop)
    }

    /// Sends a response. It waits while the client does not read, so that answers cannot pile up.
    ///
    /// - Parameter isHead: it answers HEAD, so that no chunk may follow even without a length.
    func send(_ response: Response, isHead: Bool = false) async throws {
        let status = HTTPResponseStatus(
            statusCode: response.status.code, reasonPhrase: response.status.reasonPhrase)
        guard let size = response.body.contentLength, size <= Self.wholeBytesMax,
            status.mayHaveResponseBody,
            isHead && size == 0 || response.headers.contains(.contentLength)
        else {
            channel.writeAndFlush(HTTPResponsePart.head(response.head), promise: nil)
            return try await response.body.write(StreamWriter(channel: channel))
        }
        let writer = BufferWriter(status, response.headers, bodyBytes: size)
        let sent = channel.isWritable ? nil : channel.eventLoop.makePromise(of: Void.self)
        do {
            // Send even if the body fails, so that the client sees a truncated response.
            defer {
                channel.eventLoop.execute { [self, bytes = writer.bytes] in
                    handler.value.send(bytes, promise: sent)
                }
            }
            try await response.body.write(writer)
        }
        if let sent { try await channel.complete(sent.futureResult) }
    }

    /// Ends the output, and discards input until the client closes. Closing with unread input would
    /// reset the connection, and could destroy the last response.
    func finish() async throws {
        requests.close()
        channel.eventLoop.execute { [self] in
            handler.value.closeWhenSent(.output, within: GatewayLimits.idleTimeout)
        }
        channel.read()
        try await channel.complete(channel.closeFuture)
    }
}

extension Channel {
    /// Waits for an operation. Cancellation closes the channel, which ends the operation.
    fileprivate func complete(_ operation: EventLoopFuture<Void>) async throws {
        try await withTaskCancellationHandler {
            try await operation.get()
        } onCancel: {
            close(promise: nil)
        }
    }
}

private struct StreamWriter: ResponseBodyWriter {
    let channel: any Channel

    func write(_ buffer: ByteBuffer) async throws {
        try await channel.complete(channel.writeAndFlush(HTTPResponsePart.body(buffer)))
    }

    func finish(_ trailingHeaders: HTTPFields?) async throws {
        try await channel.complete(channel.writeAndFlush(HTTPResponsePart.end(trailingHeaders)))
    }
}

/// Encodes a response of known length. An `HTTPField` cannot hold a line break.
private final class BufferWriter: ResponseBodyWriter {
    private(set) var bytes: ByteBuffer

    init(_ status: HTTPResponseStatus, _ fields: HTTPFields, bodyBytes: Int) {
        let phrase = status.reasonPhrase
        var size = "HTTP/1.1 000 \r\n\r\n".utf8.count + phrase.utf8.count
        for index in fields.indices {
            size += fields[index].name.rawName.utf8.count + fields[index].value.utf8.count + 4
        }
        bytes = ByteBufferAllocator().buffer(capacity: size + bodyBytes)
        bytes.writeWithUnsafeMutableBytes(minimumWritableBytes: size) { head in
            var end = 0
            func add(_ text: consuming String, _ separator: StaticString) {
                text.withUTF8 { text in
                    precondition(end + text.count + separator.utf8CodeUnitCount <= head.count)
                    UnsafeMutableRawBufferPointer(rebasing: head[end...]).copyMemory(
                        from: .init(text))
                    end += text.count
                }
                for index in 0..<separator.utf8CodeUnitCount {
                    head[end + index] = separator.utf8Start[index]
                }
                end += separator.utf8CodeUnitCount
            }
            add("HTTP/1.1", " ")
            add(String(status.code), " ")
            add(phrase, "\r\n")
            for index in fields.indices {
                add(fields[index].name.rawName, ": ")
                add(fields[index].value, "\r\n")
            }
            add("", "\r\n")
            return end
        }
    }

    func write(_ buffer: ByteBuffer) { bytes.writeImmutableBuffer(buffer) }

    func finish(_ trailingHeaders: HTTPFields?) {}
}

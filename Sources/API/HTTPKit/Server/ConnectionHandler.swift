import HTTPTypes
import LedgerCore
import NIOCore
import NIOHTTP1
import NIOHTTPTypes
import NIOHTTPTypesHTTP1

/// A connection on its event loop, behind NIO's HTTP/1.1 parser and encoder: queues the requests,
/// reports to ``OpenConnections``, and closes when idle or when the server stops.
final class ConnectionHandler: ChannelDuplexHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundIn = HTTPResponsePart
    typealias OutboundOut = HTTPServerResponsePart

    private let requests: RequestQueue
    private let connections: OpenConnections
    private let isSecure: Bool
    private let parser: RequestParser
    /// Writes below the encoder; `nil` once the connection is closed.
    private var wire: ChannelHandlerContext?
    /// The last request's header fields. Most come again, and are then not validated again.
    private var lastFields: [HTTPField] = []
    private var last: (head: HTTPRequestHead, request: HTTPRequest)?
    /// Requests whose answers have not ended.
    private var underWay = 0
    private var isReading = false
    /// Whether the request that is being read offers an upgrade.
    private var offersUpgrade = false
    /// The version of the request after which the connection ends, once that has come.
    private var finalVersion: HTTPVersion?
    private var isStopping = false
    private var hasAnswered = false
    private var lastActive = NIODeadline.now()
    private var timer: Scheduled<Void>?

    init(
        _ requests: RequestQueue, _ connections: OpenConnections, isSecure: Bool,
        parser: RequestParser, encoder: ChannelHandlerContext
    ) {
        self.requests = requests
        self.connections = connections
        self.isSecure = isSecure
        self.parser = parser
        wire = encoder
    }

    func handlerAdded(context: ChannelHandlerContext) {
        connections.opened(context.channel)
        closeIfIdle(context)
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        timer?.cancel()
        timer = nil
        wire = nil
        connections.closed(context.channel)
        requests.close()
    }

    /// Closes the connection after the idle timeout. Time spent answering a complete request does
    /// not count as idle.
    private func closeIfIdle(_ context: ChannelHandlerContext) {
        let since = underWay > 0 && !isReading ? .now() : lastActive
        let deadline = since + GatewayLimits.idleTimeout
        guard .now() < deadline else { return context.close(promise: nil) }
        timer = context.eventLoop.assumeIsolated().scheduleTask(deadline: deadline) {
            self.closeIfIdle(context)
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is ChannelShouldQuiesceEvent {
            isStopping = true
            if underWay == 0 { closeWhenSent(.all, within: GatewayLimits.transferGrace) }
        } else if case ChannelEvent.inputClosed = event {
            requests.close()
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // Complete requests are still answered: TLS reports a half-closed socket as an error.
        requests.close(isMalformed: error is HTTPParserError)
    }

    /// Closes once the responses so far are sent, or their time is up.
    func closeWhenSent(_ mode: CloseMode, within limit: TimeAmount) {
        guard let wire else { return }
        guard hasAnswered else { return wire.close(promise: nil) }
        let channel = wire.channel
        let timeout = channel.eventLoop.scheduleTask(in: limit) { channel.close(promise: nil) }
        channel.closeFuture.whenComplete { _ in timeout.cancel() }
        wire.writeAndFlush(NIOAny(ByteBuffer())).flatMap { channel.close(mode: mode) }
            .whenFailure { _ in channel.close(promise: nil) }
    }

    // MARK: Requests

    func read(context: ChannelHandlerContext) { if requests.mayRead() { context.read() } }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        lastActive = .now()
        switch Self.unwrapInboundIn(data) {
        case .head(let head):
            guard finalVersion == nil else { return requests.close() }
            do { requests.add(.head(try framed(head))) } catch {
                return requests.close(isMalformed: true)
            }
            // The connection counts as idle until the request is authenticated.
            if underWay == 0 { connections.rest(context.channel) }
            underWay += 1
            isReading = true
        case .body(let bytes): requests.add(.body(bytes))
        case .end:
            isReading = false
            requests.add(.end)
            parser.hasStopped = offersUpgrade
            offersUpgrade = false
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) { requests.wake() }

    /// The request, with exactly `Connection: close` if it is the connection's last.
    private func framed(_ head: HTTPRequestHead) throws -> HTTPRequest {
        var request = try request(head)
        // NIO undoes only the chunks, and would pass other codings off as content.
        if let coding = request.headerFields.value(.transferEncoding),
            coding.lowercased() != "chunked"
        {
            throw HTTPParserError.invalidHeaderToken
        }
        let mayStop = head.method == .CONNECT || request.headerFields.contains(.upgrade)
        offersUpgrade = mayStop && RequestParser.offersUpgrade(head)
        if head.version.minor == 0 || !head.isKeepAlive || mayStop && !offersUpgrade {
            finalVersion = head.version
            request.headerFields[.connection] = "close"
        }
        return request
    }

    private func request(_ head: HTTPRequestHead) throws -> HTTPRequest {
        guard head.uri.utf8.first == UInt8(ascii: "/") else {
            return try HTTPRequest(head, secure: isSecure, splitCookie: false)
        }
        if let last, last.head.method == head.method,
            last.head.headers.elementsEqual(
                head.headers, by: { $0.name == $1.name && $0.value.hasSameBytes($1.value) })
        {
            var request = last.request
            request.path = head.uri
            return request
        }
        var authority: String? = nil
        var fields: HTTPFields = [:]
        fields.reserveCapacity(head.headers.count)
        for (place, (name, value)) in head.headers.enumerated() {
            let field = try field(name, value, at: place)
            if authority == nil, field.name == .secondHost {
                authority = value
            } else {
                fields.append(field)
            }
        }
        lastFields.removeLast(lastFields.count - head.headers.count)
        let request = HTTPRequest(
            method: try .init(head.method), scheme: isSecure ? "https" : "http",
            authority: authority,
            path: head.uri, headerFields: fields)
        last = (head, request)
        return request
    }

    private func field(_ name: String, _ value: String, at place: Int) throws -> HTTPField {
        if place < lastFields.count, lastFields[place].name.rawName == name,
            lastFields[place].value.hasSameBytes(value)
        {
            return lastFields[place]
        }
        guard let name = HTTPField.Name(name) else { throw HTTPParserError.invalidHeaderToken }
        let field = HTTPField(name: name, value: value)
        if place < lastFields.count { lastFields[place] = field } else { lastFields.append(field) }
        return field
    }

    // MARK: Responses

    /// Sends a whole response that is encoded already.
    func send(_ response: ByteBuffer, promise: EventLoopPromise<Void>?) {
        guard let wire else { return promise?.fail(ChannelError.ioOnClosedChannel) ?? () }
        wire.writeAndFlush(NIOAny(response), promise: promise)
        endResponse(wire)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        switch Self.unwrapOutboundIn(data) {
        case .head(let head):
            var head = HTTPResponseHead(head)
            if finalVersion == .http1_0, underWay == 1 {
                // Such a client knows neither interim responses nor chunks.
                guard head.status.code >= 200 else { return promise?.succeed() ?? () }
                head.version = .http1_0
            }
            context.write(Self.wrapOutboundOut(.head(head)), promise: promise)
        case .body(let bytes):
            // A tunnel's request never ends, and may be silent while its response flows.
            lastActive = .now()
            context.write(Self.wrapOutboundOut(.body(.byteBuffer(bytes))), promise: promise)
        case .end(let trailers):
            context.writeAndFlush(
                Self.wrapOutboundOut(.end(trailers.map { .init($0) })), promise: promise)
            endResponse(context)
        }
    }

    private func endResponse(_ context: ChannelHandlerContext) {
        hasAnswered = true
        underWay = max(underWay - 1, 0)
        guard underWay == 0 else { return }
        lastActive = .now()
        connections.rest(context.channel)
        if isStopping { closeWhenSent(.all, within: GatewayLimits.transferGrace) }
    }
}

import Crypto
package import HTTPTypes
package import Hummingbird
package import Identity
package import LedgerCore
package import NIOCore
import NIOHTTPTypes
import NodeSupport
import Synchronization

/// A request's body: read once, either whole and bounded, or piece by piece; compared either way
/// with what the request's signature covers.
package final class IncomingBody: Sendable {
    private let stream: RequestBody
    private let signature: ParsedRequestSignature?
    private let budget: ByteBudget
    private let transfers: Transfers
    /// Whose share of the budget the body is charged to.
    private let owner: String
    private let clock: @Sendable () -> UInt64
    /// `nil` for an internal request.
    private let channel: (any Channel)?
    /// Whether the client sent `Expect: 100-continue` (RFC 9110 section 10.1.1).
    private let isAwaitingContinue: Bool
    /// What `Content-Length` announces.
    package let announcedBytes: Int?
    /// Whether the head announces a body.
    package let isAnnounced: Bool
    private let progress = Mutex(Progress())

    private struct Progress {
        var bytes = 0
        /// What `collect` holds of the budget.
        var room = 0
        var isComplete = false
        var isInterrupted = false
        var arrived = ContinuousClock.now
    }

    package init(
        _ stream: RequestBody, head: HTTPRequest, of tenant: Identifier?,
        signature: ParsedRequestSignature?, budget: ByteBudget, transfers: Transfers,
        channel: (any Channel)?, clock: @escaping @Sendable () -> UInt64
    ) {
        self.stream = stream
        self.signature = signature
        self.budget = budget
        self.transfers = transfers
        self.channel = channel
        self.clock = clock
        isAwaitingContinue = head.headerFields.value(.expect)?.lowercased() == "100-continue"
        announcedBytes = head.headerFields.value(.contentLength).flatMap { Int($0) }
        isAnnounced = (announcedBytes ?? 0) > 0 || head.headerFields.value(.transferEncoding) != nil
        owner = isAnnounced ? tenant?.description ?? "strangers" : ""
    }

    /// Bytes read so far.
    package var bytesRead: Int { progress.withLock { $0.bytes } }

    /// When the request was complete. Timing starts here, so that a client cannot shift it by
    /// delaying the end of the body.
    package var arrived: ContinuousClock.Instant { progress.withLock { $0.arrived } }

    /// Whether nothing of the body is left on the connection.
    package var isDrained: Bool { !isAnnounced || progress.withLock { $0.isComplete } }

    /// Whether a signature covers the body, whose bytes are then trusted only once complete.
    package var isSigned: Bool { signature != nil }

    /// Ends the connection. Whoever reads the body finds that it broke off.
    package func interrupt() {
        progress.withLock { $0.isInterrupted = true }
        channel?.close(promise: nil)
    }

    /// Sends an interim response (RFC 9110 section 15.2).
    package func inform(_ response: HTTPResponse) async throws {
        try await channel?.writeAndFlush(HTTPResponsePart.head(response)).get()
    }

    /// Refuses a body where the operation takes none.
    package func requireNone() throws {
        guard !isAnnounced else {
            throw NodeError(
                .badRequest, "this request must not have a body", hint: "send it without one")
        }
    }

    /// Reads the whole body, at most `limitBytes`, and hands it to `use` while its room is held.
    ///
    /// - Parameter expansion: by how much the body is expected to grow when it is decoded.
    package func collect<Result: Sendable>(
        limitBytes: Int, expansion: Int = 1, _ use: ([UInt8]) async throws -> Result
    ) async throws -> Result {
        if let announcedBytes, announcedBytes > limitBytes { throw tooLarge(limitBytes) }
        let room = min((announcedBytes ?? (isAnnounced ? limitBytes : 0)) * expansion, limitBytes)
        progress.withLock { $0.room = room }
        return try await budget.holding(room, of: owner) {
            // A stopping node finishes complete requests, but does not wait for partial ones.
            let bytes = try await transfers.during(self.interrupt) {
                try await read(limitBytes: limitBytes)
            }
            return try await use(bytes)
        }
    }

    /// Inside `collect`: hands `use` a body that yields `bytes`, the decoded form of this one.
    func replaced<Result>(
        by bytes: [UInt8], head: HTTPRequest, _ use: (IncomingBody) async throws -> Result
    ) async throws -> Result {
        guard bytes.count <= GatewayLimits.jsonBodyBytesMax else {
            throw tooLarge(GatewayLimits.jsonBodyBytesMax)
        }
        let missing = bytes.count - progress.withLock { $0.room }
        return try await budget.holdingMore(missing, of: owner) {
            // Its signature is checked and its room is held, so it counts against no budget.
            try await use(
                IncomingBody(
                    RequestBody(buffer: ByteBuffer(bytes: bytes)), head: head, of: nil,
                    signature: nil, budget: ByteBudget(capacity: .max), transfers: transfers,
                    channel: channel, clock: clock))
        }
    }

    /// Sends `100 Continue` if the client is waiting for it.
    private func invite() async throws {
        guard isAwaitingContinue, isAnnounced, bytesRead == 0 else { return }
        try await inform(HTTPResponse(status: .continue))
    }

    private func read(limitBytes: Int) async throws -> [UInt8] {
        try await invite()
        var bytes = [UInt8]()
        bytes.reserveCapacity(announcedBytes ?? 0)
        let endMs = clock() + GatewayLimits.bodySecondsMax * 1_000
        var pieces = stream.makeAsyncIterator()
        while let piece = try await next(&pieces) {
            guard bytes.count + piece.readableBytes <= limitBytes else {
                throw tooLarge(limitBytes)
            }
            bytes.append(contentsOf: piece.readableBytesView)
            progress.withLock { $0.bytes += piece.readableBytes }
            guard clock() < endMs else {
                throw NodeError(.badRequest, "the body arrived too slowly", hint: "try again")
            }
        }
        try complete()
        try check(bytes.isEmpty || signature == nil ? nil : Digest.sha256(bytes))
        return bytes
    }

    /// Hands the body on piece by piece. Returns when it was complete and, for a signed request,
    /// had the signed digest: only then may the caller commit what it did with it.
    func forEach(_ take: ([UInt8]) async throws -> Void) async throws {
        var hasher = ContentDigest.Hasher()
        var isEmpty = true
        try await invite()
        var pieces = stream.makeAsyncIterator()
        while let piece = try await next(&pieces) {
            let bytes = [UInt8](buffer: piece)
            if signature != nil { hasher.update(bytes) }
            isEmpty = isEmpty && bytes.isEmpty
            progress.withLock { $0.bytes += bytes.count }
            try await take(bytes)
        }
        try complete()
        let digest = hasher.finish()
        try check(isEmpty || signature == nil ? nil : digest)
    }

    /// The next piece. A read error is the client's fault: a disconnect or bad framing.
    private func next(_ pieces: inout RequestBody.AsyncIterator) async throws -> ByteBuffer? {
        do {
            return try await pieces.next()
        } catch let error where !(error is CancellationError) {
            throw BodyInterrupted()
        }
    }

    /// A stream that merely ended is no complete body: the client may be gone.
    private func complete() throws {
        let count = bytesRead
        if let announcedBytes, count != announcedBytes { throw BodyInterrupted() }
        let isInterrupted = progress.withLock { progress in
            progress.isComplete = !progress.isInterrupted
            progress.arrived = .now
            return progress.isInterrupted
        }
        if isInterrupted { throw BodyInterrupted() }
    }

    private func check(_ digest: LedgerCore.Digest?) throws {
        guard let signature else { return }
        do {
            try signature.requireContent(digest)
        } catch {
            throw NodeError(
                .unauthorized, error.description,
                hint: "sign the digest of exactly the bytes that are sent")
        }
    }

    private func tooLarge(_ limitBytes: Int) -> NodeError {
        let limit =
            limitBytes >= 1 << 20 ? "\(limitBytes >> 20) MiB" : "\(limitBytes >> 10) KiB"
        return NodeError(
            .tooLarge, "the body is larger than \(limit)",
            hint: "split the request, or upload files as raw bytes to /fhir/Binary")
    }
}

/// The connection ended before the body did, or the body's framing is wrong.
package struct BodyInterrupted: Error {}

extension IncomingBody {
    /// The body as it comes, for a node that compares it with the request's signature itself.
    package var unchecked: Pieces { Pieces(body: self) }

    /// May be iterated once.
    package struct Pieces: AsyncSequence, Sendable {
        fileprivate let body: IncomingBody

        package func makeAsyncIterator() -> PieceIterator {
            PieceIterator(body: body, pieces: body.stream.makeAsyncIterator())
        }
    }

    /// Counts the pieces as it reads them.
    package struct PieceIterator: AsyncIteratorProtocol {
        fileprivate let body: IncomingBody
        fileprivate var pieces: RequestBody.AsyncIterator

        package mutating func next() async throws -> ByteBuffer? {
            try await body.invite()
            guard let piece = try await body.next(&pieces) else {
                try body.complete()
                return nil
            }
            body.progress.withLock { $0.bytes += piece.readableBytes }
            return piece
        }
    }
}

import CairnKit
import Compression

/// Carries blocks from a peer and submissions to it. On a slow link they are compressed, and resume
/// after a disconnection.
final class LedgerLink: Sendable {
    private let isDeclaredSlow: Bool
    /// The path prefix of this channel's routes.
    private let base: String
    private let state = Mutex(State())
    /// Allows one upload at a time, since concurrent uploads would each take longer.
    private let turn = Permits(places: 1, waitSeconds: 60, busy: CancellationError())

    private struct State {
        var seemsSlow = false
        /// Whether the last large submission broke off.
        var wasUploadCut = false
        /// Only the peer that began a block may finish it, or one could spoil the others' streams.
        var partial: (server: String, block: BlockStreamReader.Partial)?
        var partBytes = LedgerLink.partBytesMin
    }

    /// A handshake and one request take longer than this at 128 kbit/s or less.
    private static let slowGreeting = Duration.milliseconds(200)
    /// A submission of two packets gains nothing from compression.
    static let smallBytes = 2 << 10
    /// A second at 64 kbit/s.
    private static let partBytesMin = 8 << 10
    /// Parts grow or shrink until one takes this long.
    private static let partTime = Duration.seconds(1)...Duration.seconds(3)
    private static let partTimeout = Duration.seconds(12)

    init(isSlow: Bool, channel: String = NodeIdentity.channel) {
        isDeclaredSlow = isSlow
        base = PeerAddress.path("/peer/v1", on: channel)
    }

    // MARK: Blocks

    /// Streams block messages as `PeerTransport.follow` describes.
    ///
    /// - Parameter isProxied: requires that the peer is connected to etcd.
    func follow(
        _ client: PeerClient, from height: UInt64, isProxied: Bool = false,
        _ take: @Sendable ([UInt8]) async throws -> Void
    ) async throws {
        let partial = state.withLock { $0.partial }.flatMap { server, block in
            server == client.server.description && block.height == height ? block : nil
        }
        var isSlow = isDeclaredSlow || partial != nil
        if !isSlow {
            let start = ContinuousClock.now
            do {
                _ = try await client.post("\(base)/head", [])
            } catch {
                // A refusal is an answer too. A removed member gets one, but still gets blocks.
                guard case .refused = error else { throw error }
            }
            isSlow = start + Self.slowGreeting < .now
        }
        state.withLock { $0.seemsSlow = isSlow }
        if isSlow {
            let tail = partial.map { "&tail=\($0.missingBytes)" } ?? ""
            let target = "\(base)/compressed-blocks?from=\(height)\(tail)&proxy=\(isProxied)"
            return try await read(client, target, StreamDecompressor(), partial, take)
        }
        try await read(client, "\(base)/blocks?from=\(height)", nil, nil, take)
    }

    private func read(
        _ client: PeerClient, _ target: String, _ decompressor: StreamDecompressor?,
        _ partial: BlockStreamReader.Partial?, _ take: @Sendable ([UInt8]) async throws -> Void
    ) async throws {
        var reader = BlockStreamReader(resuming: partial)
        func add(_ bytes: [UInt8]) async throws {
            let messages = try reader.add(bytes)
            for message in messages.isEmpty ? [[]] : messages { try await take(message) }
        }
        defer {
            let partial = reader.partial.map { (client.server.description, $0) }
            state.withLock { $0.partial = partial }
        }
        try await client.stream(target) { piece in
            guard let decompressor else { return try await add(piece) }
            var rest = piece[...]
            while let bytes = try decompressor.next(from: &rest) { try await add(bytes) }
        }
    }

    // MARK: Submissions

    func submit(_ bytes: [UInt8], to client: PeerClient) async -> FollowedOrdering.Forwarded {
        let isLarge = (Self.smallBytes...SubmissionPart.bytesMax).contains(bytes.count)
        var outcome: FollowedOrdering.Forwarded?
        if isLarge, state.withLock({ $0.seemsSlow || $0.wasUploadCut }) {
            outcome = await upload(bytes, to: client)
        } else {
            do throws(PeerError) {
                _ = try await client.post("\(base)/submissions", bytes)
            } catch {
                outcome = PeerWiring.forwarded(error)
            }
        }
        if isLarge { state.withLock { $0.wasUploadCut = outcome == .uncertain } }
        return outcome ?? .taken
    }

    private func upload(
        _ submission: [UInt8], to client: PeerClient
    ) async -> FollowedOrdering.Forwarded {
        var (bytes, part) = SubmissionPart.pack(submission)
        do {
            let place = try await turn.enter()
            defer { withExtendedLifetime(place) {} }
            while part.offset < bytes.count {
                // A peer that was restarted has lost the earlier parts.
                guard let arrived = try await send(part, of: bytes, to: client),
                    arrived > part.offset
                else { return .uncertain }
                part.offset = arrived
            }
            return .taken
        } catch {
            state.withLock { $0.partBytes = Self.partBytesMin }
            // The queue keeps an uncertain submission, and so the upload is continued.
            guard let error = error as? PeerError, case .refused = error else { return .uncertain }
            return PeerWiring.forwarded(error)
        }
    }

    /// - Returns: how many bytes the peer says that it has.
    private func send(
        _ part: SubmissionPart, of bytes: [UInt8], to client: PeerClient
    ) async throws -> Int? {
        let size = state.withLock { $0.partBytes }
        let start = ContinuousClock.now
        let body = Array(bytes[part.offset...].prefix(size))
        let answer = try await withTimeout(Self.partTimeout) { [base] in
            try await client.post("\(base)/submission-parts?\(part.query)", body)
        }
        let time = ContinuousClock.now - start
        state.withLock {
            if time < Self.partTime.lowerBound, body.count == size { $0.partBytes = 2 * size }
            if time > Self.partTime.upperBound { $0.partBytes = max(size / 2, Self.partBytesMin) }
        }
        return Int(String(decoding: answer, as: UTF8.self))
    }
}

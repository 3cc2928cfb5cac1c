import Compression
import Contracts
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import LedgerRuntime
import Logging
import NIOCore
import NodeSupport
import Replication

/// A request for `blocks` or `compressed-blocks`.
struct BlockRequest {
    let height: UInt64
    let isCompressed: Bool
    /// How much of the first block's message the peer lacks, if it has the beginning. It counts
    /// from the end, because the header's signature differs each time.
    let tailBytes: Int?
    /// Whether the peer reaches etcd through this node, and must learn when this node does not.
    let isProxied: Bool

    init?(_ query: PeerQuery, isCompressed: Bool) {
        guard let from = query.number("from") else { return nil }
        height = UInt64(from)
        self.isCompressed = isCompressed
        tailBytes = query.number("tail")
        isProxied = query["proxy"] == "true"
    }
}

extension PeerResponder {
    /// A peer can decode only whole flushes, and one takes at most a second at 64 kbit/s.
    private static let flushBytes = 8 << 10

    func blocks(_ request: BlockRequest, of ledger: ChannelLedger, to peer: PeerDirectory.Node)
        throws -> Response
    {
        guard !request.isProxied || ledger.consortium.canProxy else {
            throw NodeError(.unavailable, "the peer is not connected to etcd itself")
        }
        try node.noteFollower(peer, from: request.height, on: ledger)
        logger.info(
            "a follower connected", metadata: ["node": "\(peer.id)", "from": "\(request.height)"])
        let isOver: @Sendable (UInt64) -> Bool = { [node, closing] next in
            if request.isProxied, !ledger.consortium.canProxy { return true }
            if !ledger.isMain {
                // A channel that was opened again has another feed.
                guard node.ledgers[ledger.name] === ledger,
                    node.ledgers.isMember(peer.member, of: ledger.name)
                else { return true }
            }
            let state = node.engine.state
            return FailureLog.attempt("checking a follower's membership") { () -> Bool? in
                guard !closing.isClosing, let member = try state.member(peer.member) else {
                    return true
                }
                // A removed member still gets the block that removes it.
                if member.isStruck { return !ledger.isMain || member.until < next }
                return try state.node(peer.id)?.retired != false
            } ?? true
        }
        return stream(request, of: ledger, isOver: isOver)
    }

    /// The head, then blocks until `isOver` holds for the next height.
    func stream(
        _ request: BlockRequest, of ledger: ChannelLedger,
        isOver: @escaping @Sendable (UInt64) -> Bool
    ) -> Response {
        Response(
            status: .ok, headers: [.contentType: Response.octets, .cacheControl: "no-store"],
            body: ResponseBody { writer in
                let compressor = request.isCompressed ? StreamCompressor() : nil
                try await ledger.feed.run(
                    from: request.height, tailBytes: request.tailBytes, isOver: isOver
                ) { bytes in
                    guard let compressor else {
                        return try await writer.write(ByteBuffer(bytes: bytes))
                    }
                    for start in stride(from: 0, to: bytes.count, by: Self.flushBytes) {
                        let piece = try compressor.compress(bytes[start...].prefix(Self.flushBytes))
                        try await writer.write(ByteBuffer(bytes: piece))
                    }
                }
                try await writer.finish(nil)
            })
    }
}

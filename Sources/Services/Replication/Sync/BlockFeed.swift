import Contracts
import LedgerCore
package import LedgerRuntime
import NodeSupport

/// Streams this node's blocks to peers, each header signed with the key it had at that height.
package struct BlockFeed: Sendable {
    package let reader: LedgerReader
    package let engine: LedgerEngine

    package init(reader: LedgerReader, engine: LedgerEngine) {
        self.reader = reader
        self.engine = engine
    }

    /// Heartbeat interval while there is no new block.
    package static let idleMs = 2_000

    /// Passes framed messages to `send`: the current head, the blocks from `height` on, then each
    /// new one as soon as it is durable, and heartbeats. Ends when `send` throws, or `isOver` is
    /// true for the next height.
    ///
    /// - Parameter tailBytes: sends only so much of the end of the first block's message.
    package func run(
        from height: UInt64, tailBytes: Int? = nil, isOver: @Sendable (UInt64) -> Bool,
        send: ([UInt8]) async throws -> Void
    ) async throws {
        var next = height
        // Send the head first, so that a follower knows how far behind it is.
        let head = engine.head
        try await send(try message(head.tip.height, head.headerBytes, nil))
        while !isOver(next), !Task.isCancelled {
            let (tip, headerBytes) = engine.head
            while next <= tip.height {
                if isOver(next) { return }
                guard let block = try reader.block(next) else {
                    throw NodeError(.damaged, "block \(next) is missing from the chain")
                }
                var bytes = try message(next, block.headerBytes, block)
                if next == height, let tailBytes, tailBytes < bytes.count {
                    let length = withUnsafeBytes(of: UInt32(tailBytes).bigEndian) { [UInt8]($0) }
                    bytes = length + bytes.suffix(tailBytes)
                }
                try await send(bytes)
                next += 1
            }
            // The heartbeat repeats the last block sent, even if there is a newer one.
            try await send(try message(tip.height, headerBytes, nil))
            _ = await engine.heads.wait(
                above: max(tip.height, next - 1), atMostMs: BlockFeed.idleMs)
        }
    }

    private func message(
        _ height: UInt64, _ headerBytes: [UInt8], _ block: Block?
    ) throws -> [UInt8] {
        BlockMessage(
            head: try SignedHeader(
                headerBytes: headerBytes, node: engine.node,
                signingWith: engine.keys.stamp(ofBlock: height)),
            block: block
        ).framed
    }
}

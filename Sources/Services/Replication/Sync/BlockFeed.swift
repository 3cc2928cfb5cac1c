import Contracts
import LedgerCore
package import LedgerRuntime
import NodeSupport

/// This node's blocks for other nodes, each header under the stamp key that this node had
/// then.
package struct BlockFeed: Sendable {
    package let reader: LedgerReader
    package let engine: LedgerEngine

    package init(reader: LedgerReader, engine: LedgerEngine) {
        self.reader = reader
        self.engine = engine
    }

    /// A sign of life at least this often while there is no new block.
    package static let idleMs = 2_000

    /// Hands framed messages to `send`: where this node stands, the blocks from `height` on, then
    /// each new one as soon as it is durable, and signs of life. Ends with an error of `send`, or
    /// when `isOver`, which is asked with the height that would come next.
    package func run(
        from height: UInt64, isOver: @Sendable (UInt64) -> Bool,
        send: ([UInt8]) async throws -> Void
    ) async throws {
        var next = height
        // Whoever is far behind knows from the first message how far.
        let head = engine.head
        try await send(try message(head.tip.height, head.headerBytes, nil))
        while !isOver(next), !Task.isCancelled {
            let (tip, headerBytes) = engine.head
            while next <= tip.height {
                guard let block = try reader.block(next) else {
                    throw NodeError(.damaged, "block \(next) is missing from the chain")
                }
                try await send(try message(next, block.headerBytes, block))
                next += 1
            }
            // Of the block that was sent last, even where there is a newer one by now.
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

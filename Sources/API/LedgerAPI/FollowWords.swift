package import Replication

/// How far a node is behind, as people read it.
package enum FollowWords {
    /// This node's lag behind the ordering node.
    package static func lag(_ status: FollowStatus) -> String {
        guard let blocks = status.blocksBehind, let ms = status.msBehind else {
            return "no contact with the ordering node since startup"
        }
        guard blocks > 0 else {
            return status.isConnected ? "up to date" : "up to date at last contact"
        }
        return "\(FollowWords.blocks(blocks)) and \(ms / 1_000) s behind"
            + (status.isConnected ? "" : " at last contact")
    }

    /// The warning about backdated blocks; `nil` if there were none.
    static func misdated(_ blocks: MisdatedBlocks) -> String? {
        guard let newest = blocks.newest else { return nil }
        return "new blocks that arrived backdated since startup: \(blocks.count); the "
            + "newest, block \(newest.height), by \(newest.ageMs / 1_000) s; compare this "
            + "machine's clock with the ordering node's"
    }

    /// The warning that the newest block is dated too far ahead for this node to cosign.
    static func ahead(_ ms: UInt64) -> String {
        "the newest block is dated \(ms / 1_000) s ahead of this machine's clock: until then "
            + "this member does not cosign, and writes may not become final; compare the clock "
            + "with the ordering node's"
    }

    /// The warning that a timestamp is late, with the reason.
    static func timestamps(_ status: Timestamps.Status) -> String {
        "no external timestamp covers data written \(status.pendingMs / 1_000) s ago"
            + (status.problem.map { ": \($0)" } ?? "")
            + (status.isClosed ? "; writes are refused" : "")
    }

    /// "1 block", "12 blocks".
    static func blocks(_ count: UInt64) -> String { count == 1 ? "1 block" : "\(count) blocks" }

    /// A member's newest cosignature behind the head; `nil` blocks: none has come since the start.
    package static func cosignature(_ blocks: UInt64?) -> String {
        guard let blocks else { return "no contact yet" }
        return blocks == 0 ? "none" : FollowWords.blocks(blocks)
    }
}

import LedgerCore

/// A checkpoint that the checker has kept, against the log that a proof shows: what was rolled back
/// or forked since shows here, however many members signed the other log.
enum KnownCheckpoint {
    /// Refuses unless the checkpoint's log goes on from the known one.
    static func check(
        _ known: Checkpoint, _ proof: WireProof, _ checkpoint: Checkpoint,
        report: inout ProofReport
    ) throws(ProofRefusal) {
        guard known.origin == checkpoint.origin else {
            throw ProofRefusal(.otherLog, "the known checkpoint belongs to another log")
        }
        guard known.size <= checkpoint.size else {
            throw ProofRefusal(
                .rolledBack,
                "the checkpoint's log has \(checkpoint.size) leaves, and the known one had "
                    + "\(known.size)")
        }
        let path = known.size == checkpoint.size ? [] : try path(proof, from: known.size)
        guard
            LogConsistency.holds(
                oldSize: known.size, oldRoot: known.root, newSize: checkpoint.size,
                newRoot: checkpoint.root, path: path)
        else {
            throw ProofRefusal(
                .forked, "the log does not extend the known checkpoint of \(known.size) leaves")
        }
        report.add("known checkpoint", "\(known.size) leaves, extended by this log")
    }

    private static func path(
        _ proof: WireProof, from size: UInt64
    ) throws(ProofRefusal) -> [Digest] {
        guard proof.hasSince, proof.since.size == size else {
            throw ProofRefusal(
                .consistencyMissing,
                "the proof does not show that its log extends the known checkpoint of \(size) "
                    + "leaves")
        }
        guard proof.since.path.count <= LogConsistency.pathMax else {
            throw ProofRefusal(.pathMalformed, "a Merkle path is too long")
        }
        return try ProvenLog.path(proof.since.path)
    }
}

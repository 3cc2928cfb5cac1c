import LedgerCore

/// Compares a proof's log with a checkpoint that the verifier has kept. This detects a later
/// rollback or fork, however many members signed the other log.
enum KnownCheckpoint {
    /// Throws unless the checkpoint's log extends the known one.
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

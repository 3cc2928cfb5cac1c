import LedgerCore
import LedgerRuntime
package import NodeSupport
import Replication
import Synchronization

/// The parts of a node for external witnesses and timestamp authorities.
extension CairnNode {
    static func outside(
        _ configuration: NodeConfiguration, _ finality: Finality, _ reader: LedgerReader,
        _ checkpoints: CheckpointSigner, _ clock: @escaping @Sendable () -> UInt64
    ) throws -> (Publication, Timestamps, Witness) {
        let publication = Publication(
            witnesses: configuration.witnesses, finality: finality, reader: reader, clock: clock)
        let timestamps = try Timestamps(
            plan: configuration.timestamps, folder: configuration.directory.timestamps,
            publication: publication, reader: reader,
            toleranceMs: try reader.state.parameters().driftMaxMs, clock: clock)
        return (publication, timestamps, try witness(configuration, checkpoints))
    }

    /// - Throws: `NodeError.conflict` where the node is to be an outside witness of its own log.
    private static func witness(
        _ configuration: NodeConfiguration, _ checkpoints: CheckpointSigner
    ) throws -> Witness {
        guard !configuration.witnessedLogs.contains(where: { $0.name == checkpoints.origin }) else {
            throw NodeError(
                .conflict,
                "this node cannot witness its own log, which it already cosigns as a member",
                hint: "specify only other logs with --witness-log")
        }
        return try Witness(
            folder: configuration.directory.witness, logs: configuration.witnessedLogs,
            cosign: { try checkpoints.witness($0) })
    }
}

extension CairnNode {
    /// The holds that may be waiting for this node's operator.
    package var holds: [OperatorHold] { witness.sizes.isEmpty ? [] : [witness.restored] }
}

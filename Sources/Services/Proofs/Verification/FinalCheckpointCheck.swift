import Contracts
import LedgerCore
import LedgerRuntime
import NodeSupport

/// Compares the final checkpoint that a node keeps with its replayed chain. The node ignores a bad
/// file, so that is a warning; a quorum's signatures on another history are damage.
struct FinalCheckpointCheck {
    private let path: String
    private let checkpoint: Checkpoint

    /// `nil` if there is no readable checkpoint.
    init?(_ directory: DataDirectory, _ report: inout VerificationReport) {
        path = directory.peer + "/checkpoint"
        guard FileSystem.exists(path) else { return nil }
        guard let bytes = try? FileSystem.read(path, limitBytes: Checkpoint.noteBytesMax),
            let checkpoint = try? Checkpoint(note: String(decoding: bytes, as: UTF8.self))
        else {
            report.warn("ledger", path, "the checkpoint is malformed; the members sign a new one")
            return nil
        }
        self.checkpoint = checkpoint
    }

    /// Called after each block. The checkpoint is checked against the members and quorum in force
    /// after the block that reaches its size.
    func run(
        after block: ExecutedBlock, _ state: LedgerState, _ report: inout VerificationReport
    ) throws {
        let log = block.tip.log
        let leavesBefore = block.header.logSize - UInt64(block.header.acceptedCount)
        guard leavesBefore < checkpoint.size, checkpoint.size <= log.size else { return }
        let origin = Checkpoint.origin(network: block.header.network, channel: block.header.channel)
        let rule = try Validators.rule(state.overlay)
        let members = try PeerDirectory(state: state).members()
            .filter { rule.validators.contains($0.id) }
        let signed = members.count {
            NoteKey(
                name: "\(origin)/\($0.id)", algorithm: .cosignature, publicKey: $0.checkpointKey
            )
            .verify(checkpoint) != nil
        }
        if signed < rule.required {
            report.warn(
                "ledger", path,
                "\(signed) of \(members.count) members cosigned the checkpoint, which is no "
                    + "\(rule.quorum.name) quorum; the members sign a new one")
        } else if checkpoint.size != log.size || checkpoint.root != log.root {
            report.damage(
                "ledger", path,
                "the chain differs from the history that the members made final, at or before "
                    + "height \(block.header.height)")
        }
    }

    /// Called with the size of the whole log.
    func finish(logSize: UInt64, _ report: inout VerificationReport) {
        guard logSize < checkpoint.size else { return }
        report.warn(
            "ledger", path,
            "the chain has \(logSize) leaves, but the checkpoint has \(checkpoint.size)")
    }
}

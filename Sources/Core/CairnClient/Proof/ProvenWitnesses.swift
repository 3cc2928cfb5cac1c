import LedgerCore

/// The cosignatures of witnesses outside of the network: what holds founders to one log who could
/// sign another by themselves.
struct ProvenWitnesses {
    private let keys: [NoteKey]

    /// - Parameter keys: of whom the checker asks for. Without any, nobody looks at the lines.
    init(_ keys: [NoteKey]) { self.keys = keys }

    /// Refuses unless each of the witnesses cosigned the checkpoint, where asked for at that time
    /// or later.
    func check(
        _ proof: WireProof, _ checkpoint: Checkpoint, notBeforeMs: UInt64?,
        report: inout ProofReport
    ) throws(ProofRefusal) {
        guard !keys.isEmpty else { return }
        let lines = String(validating: proof.witnesses, as: UTF8.self)
        let witnessed = lines.flatMap { try? Checkpoint(note: checkpoint.text + "\n" + $0) }
        for key in keys {
            guard let seconds = witnessed.flatMap({ key.verify($0) }) else {
                throw ProofRefusal(.witnessMissing, "\(key.name) did not cosign the checkpoint")
            }
            report.checkpointSeconds = min(report.checkpointSeconds, seconds)
            report.add("witness", "\(key.name) cosigned the checkpoint")
        }
        guard CosignedTime.milliseconds(report.checkpointSeconds) >= notBeforeMs ?? 0 else {
            throw ProofRefusal(
                .stale, "a witness cosigned the checkpoint before the required time")
        }
    }
}

import LedgerCore

/// Verifies the cosignatures of external witnesses, which stop founders from signing a second log
/// on their own.
struct ProvenWitnesses {
    private let keys: [NoteKey]

    /// - Parameter keys: the required witnesses. If empty, witness signatures are ignored.
    init(_ keys: [NoteKey]) { self.keys = keys }

    /// Throws unless every witness cosigned the checkpoint, at or after `notBeforeMs` if given.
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

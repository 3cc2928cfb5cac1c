import Contracts
import LedgerCore

extension ProofVerifier {
    /// Verifies a proof from the `main` channel or from a private channel. The latter consists of a
    /// proof of the channel's anchor on `main`, and of an entry under that anchor's state root. A
    /// channel's members can vouch for any entry, so the caller must check the report's `channel`.
    package func verify(
        ofAnyChannel bytes: [UInt8], notBeforeMs: UInt64? = nil
    ) throws(ProofRefusal) -> ProofReport {
        guard let proof = ChannelProofFile(bytes) else {
            return try verify(bytes, notBeforeMs: notBeforeMs)
        }
        var report = try verify(proof.anchorProof, notBeforeMs: notBeforeMs)
        guard report.transaction.isEmpty, let shown = report.state,
            let anchor = ChannelProofFile.Anchor(key: shown.key, value: shown.value)
        else { throw ProofRefusal(.stateMismatch, "the proof of main does not show an anchor") }
        let entry = try ProvenEntry(
            proof.entry, root: anchor.stateRoot, height: anchor.height, sealedMs: anchor.sealedMs,
            place: "after block \(anchor.height) of channel \(anchor.channel)",
            text: StateEntryText(contracts))
        if let notBeforeMs, entry.sealedMs < notBeforeMs {
            throw ProofRefusal(.stale, "the state is older than the required time")
        }
        report.steps.removeLast()
        report.add("anchor", "channel \(anchor.channel), on main by block \(shown.height)")
        report.add("state", entry.words)
        report.channel = anchor.channel
        report.state = entry
        return report
    }
}

import ChannelsContract
import Contracts
import LedgerCore

extension ProofVerifier {
    /// Verifies a proof of main, or one of a private channel: main's proof of an anchor, and an
    /// entry under it. A channel's members can vouch for any entry, so the caller must heed the
    /// report's `channel`.
    package func verify(
        ofAnyChannel bytes: [UInt8], notBeforeMs: UInt64? = nil
    ) throws(ProofRefusal) -> ProofReport {
        guard bytes.starts(with: WireChannelProof.magic) else {
            return try verify(bytes, notBeforeMs: notBeforeMs)
        }
        guard let proof = WireChannelProof(file: bytes) else {
            throw ProofRefusal(.damaged, "the file is not a channel's proof, or was altered")
        }
        var report = try verify([UInt8](proof.anchor), notBeforeMs: notBeforeMs)
        guard report.transaction.isEmpty, let shown = report.state, let value = shown.value,
            let anchor = try? Wire.entry(WireAnchorState.self, from: value),
            shown.key == StateKey.anchor(anchor.channel, height: anchor.height).bytes,
            let root = Digest(anchor.stateRoot)
        else { throw ProofRefusal(.stateMismatch, "the proof of main does not show an anchor") }
        // The channel's members choose its block times, but cannot date an anchor ahead.
        let entry = try ProvenEntry(
            proof.entry, root: root, height: anchor.height,
            sealedMs: min(anchor.sealedMs, anchor.timeMs),
            place: "after block \(anchor.height) of channel \(anchor.channel)")
        if let notBeforeMs, entry.sealedMs < notBeforeMs {
            throw ProofRefusal(.stale, "the state is older than the required time")
        }
        report.steps.removeLast()
        report.add("anchor", "channel \(anchor.channel), on main by block \(shown.height)")
        report.add("state", entry.words)
        (report.channel, report.state) = (anchor.channel, entry)
        return report
    }
}

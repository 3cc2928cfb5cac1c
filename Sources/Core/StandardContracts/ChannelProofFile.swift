import ChannelsContract
import Contracts
package import LedgerCore

/// The proof file of a private channel's entry, unverified.
package struct ChannelProofFile {
    /// What an anchor on main says of a channel's state.
    package struct Anchor {
        package let channel: String
        package let height: UInt64
        package let stateRoot: Digest
        /// In ms since 1970. The channel's members cannot date it later than main's block.
        package let sealedMs: UInt64

        /// `nil` unless this entry of main is an anchor.
        package init?(key: [UInt8], value: [UInt8]?) {
            guard let value, let anchor = try? Wire.entry(WireAnchorState.self, from: value),
                key == StateKey.anchor(anchor.channel, height: anchor.height).bytes,
                let root = Digest(anchor.stateRoot)
            else { return nil }
            channel = anchor.channel
            height = anchor.height
            stateRoot = root
            sealedMs = min(anchor.sealedMs, anchor.timeMs)
        }
    }

    /// Main's proof file for the anchor.
    package let anchorProof: [UInt8]
    package let entry: WireProvenState

    /// `nil` for any other file, or an altered one.
    package init?(_ bytes: [UInt8]) {
        guard bytes.starts(with: WireChannelProof.magic), let proof = WireChannelProof(file: bytes)
        else { return nil }
        anchorProof = [UInt8](proof.anchor)
        entry = proof.entry
    }
}

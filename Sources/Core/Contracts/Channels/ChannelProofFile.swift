package import LedgerCore
import SwiftProtobuf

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

extension WireChannelProof {
    /// The first line of its file.
    package static let magic = Array("cairn-channel-proof-1\n".utf8)

    /// The proof as a file.
    package var file: [UInt8] {
        let body = Self.magic + Wire.encode(self)
        return body + Digest.sha256(body).bytes
    }

    /// Reads a file; `nil` if any byte is altered.
    package init?(file: [UInt8]) {
        let body = Array(file.dropFirst(Self.magic.count).dropLast(Digest.size))
        let proof = try? Wire.decode(
            Self.self, from: body, what: "proof", limitBytes: WireLimit.proofBytes)
        guard let proof, proof.file == file, !proof.entry.hasSeal else { return nil }
        self = proof
    }
}

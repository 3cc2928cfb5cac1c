package import Contracts
package import LedgerCore
import SwiftProtobuf

/// A state root that a quorum of a ledger's validators made final.
package struct FinalState: Sendable {
    package let checkpoint: Checkpoint
    package let header: Header
    package let root: Digest

    /// The block after which the ledger had this state.
    package var height: UInt64 { header.height - header.stateLag }
}

extension WireValidatorSet {
    /// Checks that a quorum cosigned the checkpoint of that ledger, in this network or another, and
    /// that the header is in its log. Signatures of others are ignored.
    ///
    /// - Throws: `Refusal`.
    package func verify(
        _ head: WireFinalHeader, network: Digest, channel: String
    ) throws -> FinalState {
        let bytes = [UInt8](head.seal.header)
        guard let note = String(validating: head.checkpoint, as: UTF8.self),
            let checkpoint = try? Checkpoint(note: note),
            checkpoint.origin == Checkpoint.origin(network: network, channel: channel),
            let header = try? Header(bytes: bytes), let root = header.stateRoot,
            header.network == network, header.channel == channel, header.logSize == head.seal.leaf,
            let path = [Digest](fields: head.seal.path),
            MerkleTree.root(
                leaf: BlockHash.of(header: bytes), index: header.logSize, size: checkpoint.size,
                path: path) == checkpoint.root,
            hasCosigned(checkpoint)
        else { throw Refusal(.proofInvalid) }
        return FinalState(checkpoint: checkpoint, header: header, root: root)
    }

    /// Only a member's first line counts, which bounds the work.
    private func hasCosigned(_ checkpoint: Checkpoint) -> Bool {
        let signed = zip(members, keys).count { member, key in
            let name = "\(checkpoint.origin)/\(Hex.encode(member))"
            var alone = checkpoint
            alone.signatures = Array(checkpoint.signatures.filter { $0.name == name }.prefix(1))
            return NoteKey(name: name, algorithm: .cosignature, publicKey: [UInt8](key))
                .verify(alone) != nil
        }
        return signed >= quorum.required(of: members.count)
    }
}

extension StateOverlay {
    /// This ledger's validators; or `members` under the quorum of private channels, on which every
    /// member validates.
    package func validators(among members: [Identifier]? = nil) throws -> WireValidatorSet {
        let rule = try Validators.rule(self)
        var set = WireValidatorSet()
        set.quorum = try members == nil ? rule.quorum : Consensus.quorum(self)
        for id in members ?? rule.validators {
            guard let member = try value(.member(id), as: WireMemberState.self), !member.isStruck
            else { continue }
            set.members.append(id.bytes.field)
            set.keys.append(member.description_p.checkpointKey)
        }
        return set
    }
}

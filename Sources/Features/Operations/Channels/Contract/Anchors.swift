package import Contracts
import LedgerCore
import SwiftProtobuf

/// Main's record of a channel's history. Each anchor's log extends the one before, from block 0 on.
enum Anchors {
    static func add(
        _ anchor: WireAnchorChannel, of channel: WireChannelState, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        let final = try state.validators(among: channel.memberIDs)
            .verify(anchor.head, network: context.network, channel: channel.name)
        guard let last = try state.lastAnchor(of: channel.name), let root = Digest(last.root),
            anchor.since.size == last.size, final.height > last.height
        else { throw Refusal(.proofStale) }
        let log = final.checkpoint
        guard let path = [Digest](fields: anchor.since.path),
            LogConsistency.holds(
                oldSize: last.size, oldRoot: root, newSize: log.size, newRoot: log.root, path: path)
        else { throw Refusal(.historyDiffers) }
        record(final.header, size: log.size, root: log.root, context, &state)
    }

    static func record(
        _ header: Header, size: UInt64, root: Digest, _ context: BlockContext,
        _ state: inout StateOverlay
    ) {
        var anchor = WireAnchorState()
        anchor.channel = header.channel
        anchor.size = size
        anchor.root = root.bytes.field
        anchor.height = header.height - header.stateLag
        anchor.stateRoot = (header.stateRoot?.bytes ?? []).field
        anchor.timeMs = context.timeMs
        anchor.sealedMs = header.timeMs
        state.set(.anchor(header.channel, height: anchor.height), anchor)
        state.set(.lastAnchor(header.channel), anchor)
    }
}

extension StateOverlay {
    /// On main: checks entries of a channel against the anchor that the proof names, of any age.
    package func proven(_ bytes: [UInt8], inChannel name: String) throws -> ProvenEntries {
        guard let proof = WireEntriesProof(command: bytes), !proof.hasHead,
            let anchor = try anchor(of: name, height: proof.height),
            let root = Digest(anchor.stateRoot)
        else { throw Refusal(.proofInvalid) }
        return try ProvenEntries(proof.entries, root: root, height: anchor.height)
    }
}

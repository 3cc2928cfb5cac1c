package import Contracts
import LedgerCore
import SwiftProtobuf

/// How a channel follows main: entries arrive by proof, under the cosignatures of its validators.
enum LightClient {
    /// Copies entries of main. An older state is refused, so a revocation cannot be undone.
    static func mirror(
        _ proof: [UInt8], _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        let entries = try state.provenOnMain(proof)
        var client = try state.lightClient()
        guard entries.height >= client.height else { throw Refusal(.proofStale) }
        client.height = entries.height
        state.set(.lightClient, client)
        let copier = EntryCopier(
            channel: context.channel, height: context.height, timeMs: context.timeMs)
        for key in entries.keys { try copier.copy(key, entries.value(key), to: &state) }
    }

    /// Replaces main's validators once a quorum of the channel's members report the same.
    ///
    /// A proof cannot do this: the checkpoint that has a new key is already signed with it. Each
    /// member executes main itself, and that quorum could forge the channel anyway.
    static func vote(
        for report: WireValidatorReport, by member: Identifier, _ state: inout StateOverlay
    ) throws {
        var client = try state.lightClient()
        guard report.height >= client.height else { throw Refusal(.proofStale) }
        guard report.validators != client.validators else { throw Refusal(.alreadyExists) }
        state.set(.validators(seenBy: member), report)
        let voters = try state.validators()
        let keys = voters.members.compactMap { Identifier($0) }.map(StateKey.validators(seenBy:))
        let heights = try keys.compactMap { try state.value($0, as: WireValidatorReport.self) }
            .filter { $0.validators == report.validators }.map(\.height)
        guard heights.count >= voters.quorum.required(of: keys.count), let height = heights.min()
        else { return }
        client.validators = report.validators
        client.height = max(client.height, height)
        state.set(.lightClient, client)
        for key in keys where try state.value(key) != nil { state.remove(key) }
    }
}

extension StateOverlay {
    /// On a channel: checks entries of main, of any age.
    package func provenOnMain(_ bytes: [UInt8]) throws -> ProvenEntries {
        let client = try lightClient()
        guard let proof = WireEntriesProof(command: bytes), proof.height == 0,
            let network = Digest(client.network)
        else { throw Refusal(.proofInvalid) }
        let final = try client.validators.verify(
            proof.head, network: network, channel: Execution.main)
        return try ProvenEntries(proof.entries, root: final.root, height: final.height)
    }
}

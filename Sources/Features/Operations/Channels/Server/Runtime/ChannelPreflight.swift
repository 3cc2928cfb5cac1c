import CairnKit
import ChannelsContract

/// Refuses to propose a channel that could never run: its members must reach the proposer's node,
/// for its blocks or for its key.
struct ChannelPreflight: IntentValidator {
    let main: ChannelLedger

    func validate(_ intent: Intent, _ stamps: [EStamp], _ reader: RecordReader?) async throws {
        guard intent.contract == ChannelRules.name.rawValue,
            let command: WireChannelsCommand = try? Contracts.command(intent.command),
            command.create.members.count > 1
        else { return }
        let known = try main.engine.state.overlay.channel(command.channel)
        guard known?.isFounded != true,
            known?.agreements(atMs: intent.notBeforeMs).isEmpty != false,
            await main.consortium.peers.ownURL() == nil
        else { return }
        throw NodeError(
            .conflict, "the other members cannot reach this node, so it cannot propose a channel",
            hint: "let another member propose it, or start this node with --peer-listen")
    }
}

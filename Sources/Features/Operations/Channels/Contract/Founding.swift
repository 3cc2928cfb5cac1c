import Contracts
import LedgerCore
import SwiftProtobuf

/// Fixes a channel's block 0 on main, so that its members start alike without any exchange.
enum Founding {
    static func record(
        _ channel: WireChannelState, nodes: [Identifier], _ context: BlockContext,
        _ main: inout StateOverlay
    ) throws {
        let none = ContractRegistry([])
        var state = StateOverlay(emptyWith: none)
        state.set(.salt, encoded: Digest.zero.bytes)
        var client = WireLightClientState()
        client.validators = try main.validators()
        client.network = context.network.bytes.field
        client.height = context.height
        state.set(.lightClient, client)
        if var etcd = try Consensus.etcd(main) {
            etcd.since = 0
            state.set(.etcd, etcd)
        }
        let copier = EntryCopier(channel: channel.name, height: 0, timeMs: context.timeMs)
        for key in copier.settings + channel.memberIDs.map(StateKey.member)
            + nodes.map(StateKey.node)
        {
            try copier.copy(key, main.value(key), to: &state)
        }
        var founding = WireChannelFounding()
        founding.timeMs = context.timeMs
        founding.keys = state.writes.map(\.key.field)
        founding.values = state.writes.map { ($0.value ?? []).field }
        guard Wire.encode(founding).count <= WireLimit.transactionBytes else {
            throw Refusal(.malformed)
        }
        main.set(.founding(channel.name), founding)
        let block = try founding.block(
            Execution(
                contracts: none, network: context.network, channel: channel.name, ordering: .local,
                entry: { _ in nil }, page: { _ in nil }, isAccepted: { _ in false },
                members: { [] }))
        let log = block.tip.log
        Anchors.record(block.header, size: log.size, root: log.root, context, &main)
    }
}

import ChannelsContract
import Contracts
import FeatureKit
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import Replication

extension TestNetwork {
    /// Founds a private channel, which the first member orders, and waits until all can write.
    ///
    /// - Returns: each member's ledger; a restart makes a new one.
    @discardableResult
    func channel(
        _ name: String, _ members: [TestMember],
        challengeMs: UInt64 = ChannelCommand.challengeMsDefault
    ) async throws -> [ChannelLedger] {
        let ids = members.map(\.id)
        let command = ChannelCommand.create(name, members: ids, challengeMs: challengeMs)
        for member in members { try await member.administrator.stamp("channels", command) }
        return try await settle(name, members)
    }

    /// Waits until members can write to a channel, and have the newest block that any has now.
    @discardableResult
    func settle(_ name: String, _ members: [TestMember]) async throws -> [ChannelLedger] {
        let height = members.compactMap { $0.node.ledgers[name]?.engine.heads.height }.max() ?? 0
        var ledgers = [ChannelLedger]()
        for member in members {
            let all = member.node.ledgers
            let ready = try await TestNetwork.value("\(member.name) runs \(all.statuses)") {
                () -> ChannelLedger? in
                guard let ledger = all[name], ledger.problem == nil,
                    ledger.engine.heads.height >= height,
                    try ledger.engine.state.node(ledger.engine.node) != nil,
                    try ledger.engine.state.person(member.administrator.id) != nil
                else { return nil }
                return ledger
            }
            ledgers.append(ready)
        }
        return ledgers
    }
}

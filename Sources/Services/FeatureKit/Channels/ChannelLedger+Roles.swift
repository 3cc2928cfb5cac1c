import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
import Replication

/// A node orders or follows, and changes its role when the members replace the orderer.
extension ChannelLedger {
    private struct Replaced: Error {}

    /// Works until it is cancelled, the engine halts, or the ledger turns out to be on etcd.
    func orderOrFollow(_ transport: PeerTransport?) async {
        while true {
            let leader = engine.leader
            do {
                return try await race(
                    { try await self.play(transport) },
                    {
                        try await self.engine.reconfigurations.until {
                            self.engine.leader != leader
                        }
                        throw Replaced()
                    },
                    {
                        if let outage = self.outage {
                            try await outage.run()
                        } else {
                            try await self.rest()
                        }
                    })
            } catch is Replaced {
                queue.disconnected()
                // Other members may hold blocks that this node ordered after its backup.
                guard engine.isLeader, restored.isBehind else { continue }
                FailureLog.attempt("waiting for the other members") { try restored.hold() }
                if let problem = restored.problem { engine.hold(because: problem) }
            } catch {
                return
            }
        }
    }

    private func play(_ transport: PeerTransport?) async throws {
        if engine.isLeader {
            try await outage?.endOfWait()
            // The founder's engine orders by itself.
            if engine.replacement != nil { try await consortium.orderAsSuccessor() }
            return try await rest()
        }
        if restored.isHeld {
            restored.release()
            if restored.problem == nil { engine.letGo() }
        }
        guard let transport else { return try await rest() }
        let cosigner = CheckpointCosigner(follower: leaderFollower, finality: finality)
        try await race(
            { await self.leaderFollower.run(transport) }, { await cosigner.run(transport) })
    }

    /// Waits for cancellation.
    private func rest() async throws { try await engine.reconfigurations.wait(above: .max) }
}

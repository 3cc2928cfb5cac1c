import Contracts
import LedgerCore
import LedgerRuntime
import NodeSupport
import Synchronization

/// The members whose ledger differs from this node's. When they are most, this node is the one that
/// left the history, and halts. Fewer only raise a warning, or a liar could stop the others.
final class ForkWatch: Sendable {
    private let engine: LedgerEngine
    private let differing = Mutex<Set<Identifier>>([])

    init(_ engine: LedgerEngine) { self.engine = engine }

    var members: [Identifier] { differing.withLock { $0.sorted() } }

    /// Takes note of a comparison with a node.
    func note(_ node: Identifier, agrees: Bool) throws {
        guard !agrees || !members.isEmpty,
            let member = try PeerDirectory(state: engine.state).node(node)?.member
        else { return }
        let voters = try PeerDirectory(state: engine.state).members().filter { $0.until == nil }
        let count = differing.withLock { differing in
            if agrees { differing.remove(member) } else { differing.insert(member) }
            differing.formIntersection(voters.map(\.id))
            return differing.count
        }
        guard count * 2 > voters.count else { return }
        engine.halt(
            because: NodeError(
                .halted,
                "halted at height \(engine.heads.height): most members have another history than "
                    + "this node, whose last blocks never became final",
                hint: "find out who restored or changed etcd, then restore this node from a backup"
            ))
    }
}

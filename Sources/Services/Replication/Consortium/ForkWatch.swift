import Contracts
import LedgerCore
import LedgerRuntime
import NodeSupport
import Synchronization

/// The members whose ledger differs from this node's. When they are most of the validators, this
/// node is the one that left the history, and halts. With half, nothing can become final on either
/// side, so it refuses writes. Fewer only raise a warning, or a liar could stop the others.
final class ForkWatch: Sendable {
    private let engine: LedgerEngine
    private let differing = Mutex<Set<Identifier>>([])

    /// When a node last offered a checkpoint of this node's log.
    private let offers = Mutex<[Identifier: ContinuousClock.Instant]>([:])

    /// Peers offer one each second.
    private static let recent = Duration.seconds(2)

    private static let split = NodeError(
        .unavailable,
        "half of the members have another history than this node, so it takes no writes",
        hint: "agree with them whose history counts; see Forks in docs/operations/backup.md")

    init(_ engine: LedgerEngine) { self.engine = engine }

    var members: [Identifier] { differing.withLock { $0.sorted() } }

    /// Members that have just called with a checkpoint that this node has: those that do not listen
    /// cannot be asked.
    var recentlyAgreed: [Identifier] {
        offers.withLock { $0.filter { $0.value + ForkWatch.recent > .now }.map(\.key) }
            .compactMap { node in
                FailureLog.attempt("looking up a node") {
                    try PeerDirectory(state: engine.state).node(node)?.member
                }
            }
    }

    /// Takes note of a node's offer, and whether this node has that checkpoint.
    func noteOffer(of node: Identifier, isKnown: Bool) {
        offers.withLock { $0[node] = isKnown ? .now : nil }
    }

    /// Takes note of a comparison with a node.
    func note(_ node: Identifier, agrees: Bool) throws {
        guard !agrees || !members.isEmpty,
            let member = try PeerDirectory(state: engine.state).node(node)?.member
        else { return }
        let all = try PeerDirectory(state: engine.state).members().filter { $0.until == nil }
        let voters = try Validators.rule(engine.state.overlay).validators
        let count = differing.withLock { differing in
            if agrees { differing.remove(member) } else { differing.insert(member) }
            differing.formIntersection(all.map(\.id))
            return voters.count(where: differing.contains)
        }
        let isSplit =
            try count * 2 == voters.count && PeerDirectory(state: engine.state).isOrderedByEtcd()
        engine.guards.fork = isSplit ? Self.split : nil
        guard count * 2 > voters.count else { return }
        engine.halt(
            because: NodeError(
                .halted,
                "halted at height \(engine.heads.height): most members have another history than "
                    + "this node, whose last blocks never became final",
                hint:
                    "find out who restored or changed etcd; see Forks in docs/operations/backup.md"
            ))
    }
}

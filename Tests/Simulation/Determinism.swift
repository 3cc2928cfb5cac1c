import ChainStore
import Contracts
import Crypto
import Foundation
import KeyValue
import LedgerCore
@testable import LedgerRuntime
import StandardContracts
import TestSupport
import struct LedgerCore.Digest

/// The same batches for several nodes, which differ in all that may differ between two machines and
/// two runs: they must come to the same blocks and the same state.
///
/// The batches come from the seed; what is shuffled comes from the system, so that no two runs
/// shuffle alike.
struct Determinism: Sendable {
    /// Seeds take turns with them.
    private var stories: [Story]
    /// A submission of eight and more has its records read ahead, others not.
    private static let transactionsMax = 20

    /// - Parameter folder: where another run left its transactions, or will look for these.
    init(_ world: World, sharing folder: String?) throws {
        stories = [
            try Story(world), try Consortium.story(contracts: ContractRegistry.standard.versions),
            try Consortium.story(contracts: []),
        ]
        guard let folder else { return }
        for index in stories.indices { try stories[index].share(in: folder) }
    }

    /// Runs seeds; a digest over every block hash and every state entry of all of them, and what
    /// happened in them.
    ///
    /// - Throws: `Violation` where two nodes disagree.
    func run(_ options: Options) async throws -> String {
        var hasher = SHA256()
        var tally = Tally()
        var seeds = 0
        for seed in options.seeds {
            let story = stories[Int(seed % UInt64(stories.count))]
            let batches = try Determinism.batches(story, seed: seed)
            var node = ComparedNode(story)
            let one = try await node.run(batches)
            try node.count(into: &tally)
            node = ComparedNode(story)
            guard try await node.run(batches) == one else {
                throw Violation("seed \(seed): two nodes disagree")
            }
            if seeds % 16 == 0 {
                let folder = FileManager.default.temporaryDirectory
                    .appendingPathComponent("cairn-sim-\(UUID().uuidString)")
                defer { try? FileManager.default.removeItem(at: folder) }
                let store = try RocksLedgerStore(directory: folder.path)
                defer { store.close() }
                node = ComparedNode(story, store: store)
                guard try await node.run(batches) == one else {
                    throw Violation("seed \(seed): two stores disagree")
                }
            }
            for digest in one { hasher.update(data: digest.bytes) }
            seeds += 1
        }
        let digest = hasher.finalize().withUnsafeBytes { Digest($0) } ?? .zero
        return "digest \(digest)\n\(seeds) seeds, \(tally)"
    }

    /// Some batches: transactions in their order and others, repetitions, submissions that do not
    /// decode, are stamped for another network or by nobody; seals of every kind; times that go
    /// back.
    private static func batches(_ story: Story, seed: UInt64) throws -> [Batch] {
        var random = SeededGenerator(seed: SeededGenerator(seed: seed).seed &* 0x9e37_79b9)
        var timeMs = World.startMs
        var next = [Int](repeating: 0, count: story.lanes.count)
        return try (0..<Int.random(in: 4...12, using: &random)).map { _ in
            timeMs = timeMs &+ UInt64.random(in: 0...60_000, using: &random) &- 10_000
            let submissions = try (0..<Int.random(in: 0...3, using: &random)).map { _ in
                let lane = Int.random(in: 0..<story.lanes.count, using: &random)
                return try submission(story, lane, &next[lane], &random)
            }
            let seal: Batch.Seal =
                [.none, .none, .begin, .begin, .now].randomElement(using: &random) ?? .now
            return Batch(timeMs: timeMs, seal: seal, submissions: submissions)
        }
    }

    /// - Parameter next: the lane's next transaction; after the last comes the first again.
    private static func submission(
        _ story: Story, _ number: Int, _ next: inout Int, _ random: inout SeededGenerator
    ) throws -> [UInt8] {
        let lane = story.lanes[number]
        let sizes = Int.random(in: 0..<3, using: &random) == 0 ? 8...transactionsMax : 1...7
        let transactions = (0..<Int.random(in: sizes, using: &random)).map { _ in
            if Int.random(in: 0..<4, using: &random) == 0,
                let any = story.lanes.randomElement(using: &random)?.transactions
                    .randomElement(using: &random)
            {
                return any
            }
            defer { next += 1 }
            return lane.transactions[next % lane.transactions.count]
        }
        let kind = Int.random(in: 0..<16, using: &random)
        let bytes = try Submission(
            network: kind == 0 ? .zero : story.genesis.digest,
            node: kind == 1 ? Identifier(using: &random) : lane.node.id,
            transactions: transactions, signingWith: lane.node.key
        ).bytes
        return kind == 2 ? random.mutated(bytes) : bytes
    }
}

/// How often what happened.
struct Tally: CustomStringConvertible {
    private var counts: [String: Int] = [:]

    mutating func add(_ what: String, _ count: Int = 1) { counts[what, default: 0] += count }

    var description: String {
        counts.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key)" }.joined(separator: ", ")
    }
}

/// One node of the comparison.
private struct ComparedNode {
    let story: Story
    let store: any LedgerStore
    private var state: LedgerState
    private var random = SystemRandomNumberGenerator()
    private var early: (height: UInt64, state: SealedState)?
    /// Accepted transactions by contract and version.
    private var accepted: [String] = []

    init(_ story: Story, store: any LedgerStore = MemoryLedgerStore()) {
        self.story = story
        self.store = store
        state = LedgerState(store: store, contracts: .standard)
    }

    /// Every block's hash, then a digest of each kind of state entry.
    mutating func run(_ batches: [Batch]) async throws -> [Digest] {
        var tip = try take(execution.genesis(story.genesis))
        var digests = [tip.hash]
        for batch in batches {
            if chance(4), let begun = tip.begun {
                early = (
                    begun.height, try begun.sealed(page: { [store] in try store.stateNode($0) })
                )
            }
            let submissions = batch.submissions.compactMap { try? Submission(bytes: $0) }
            let verified = await checked(submissions.flatMap(\.transactions))
            tip = try take(
                execution.apply(
                    batch, submissions: submissions, verified: verified, after: tip))
            digests.append(tip.hash)
            if chance(5) {
                // As after a restart.
                state = LedgerState(store: store, contracts: .standard)
                guard let read = try LedgerTip(readFrom: store) else {
                    throw Violation("the store has no head")
                }
                tip = read
            }
        }
        return try digests + LedgerKind.allCases.map { try store.contentDigest($0) }
    }

    /// Adds what came of it all.
    func count(into tally: inout Tally) throws {
        for contract in accepted { tally.add(contract) }
        for (_, proposal) in try state.proposals() { tally.add("proposals \(proposal.standing)") }
        tally.add("activations", try state.contracts().begun.count)
    }

    private mutating func chance(_ oneIn: Int) -> Bool {
        Int.random(in: 0..<oneIn, using: &random) == 0
    }

    private var execution: Execution {
        state.execution(
            network: story.genesis.digest, channel: World.channel,
            sealed: { [early, store] seal in
                if let early, early.height == seal.height { return early.state }
                return try seal.sealed(page: { try store.stateNode($0) })
            })
    }

    /// Commits with the rows in another order.
    private mutating func take(_ executed: ExecutedBlock) throws -> LedgerTip {
        let place = ChainPosition(segment: 0, offset: executed.tip.height, length: 1)
        var commit = executed.commit(at: place)
        commit.stateWrites.shuffle(using: &random)
        commit.former.shuffle(using: &random)
        commit.nodes.shuffle(using: &random)
        commit.tiles.shuffle(using: &random)
        commit.transactions.shuffle(using: &random)
        commit.membership.shuffle(using: &random)
        try store.commit(commit)
        for outcome in executed.outcomes where outcome.refusal == nil {
            let intent = outcome.transaction.intent
            accepted.append("\(intent.contract) \(intent.contractVersion)")
        }
        return executed.tip
    }

    /// Checks stamps beforehand in pieces of any size that end in any order, and forgets some; or
    /// has them checked by somebody who knows more keys.
    private mutating func checked(
        _ transactions: [UnverifiedTransaction]
    ) async -> [Digest: VerifiedTransaction] {
        guard chance(4) else {
            let known = transactions.compactMap { story.verified[$0.digest] }
                .filter { _ in !chance(12) }
            return Dictionary(known.map { ($0.transaction.digest, $0) }, uniquingKeysWith: { $1 })
        }
        var rest = transactions.shuffled(using: &random)[...]
        var pieces = [[UnverifiedTransaction]]()
        while !rest.isEmpty {
            let size = Int.random(in: 1...max(1, rest.count), using: &random)
            if !chance(6) { pieces.append(Array(rest.prefix(size))) }
            rest = rest.dropFirst(size)
        }
        return await withTaskGroup(of: [VerifiedTransaction].self) { [state] group in
            for piece in pieces {
                group.addTask {
                    await StampChecker.check(piece, state: state).compactMap { try? $0.get() }
                }
            }
            var verified = [Digest: VerifiedTransaction]()
            for await piece in group {
                for one in piece { verified[one.transaction.digest] = one }
            }
            return verified
        }
    }
}

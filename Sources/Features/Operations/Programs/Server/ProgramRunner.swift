import CairnKit
import ProgramsContract

/// Compiles and queries programs outside blocks, so that the ledger need not wait for it.
final class ProgramRunner: BackgroundWorker, ChannelWorker {
    /// Each runs one job at a time, since the vault needs the same threads.
    enum Queue: String { case proposed, deployed, queries }

    let main: ChannelLedger
    private let queues = KeyedMutex()
    /// The digests of the deployed modules that have been compiled.
    let compiled = Mutex<Set<Digest>>([])

    /// Between two checks for new programs, so that a busy ledger does not pay for each block.
    private static let pause = Duration.milliseconds(250)
    /// A query is repeated only while each new state makes it read other keys.
    private static let attemptsMax = 8

    init(main: ChannelLedger) { self.main = main }

    func run(_ environment: WorkerEnvironment) async { await run(on: main) }

    /// Compiles each program at start and after its deployment.
    func run(on channel: ChannelLedger) async {
        let state = channel.engine.state
        let heads = channel.engine.heads
        while true {
            let height = heads.height
            await FailureLog.attempt("compiling programs") { () async throws -> Void? in
                for name in try state.overlay.programNames() where !Task.isCancelled {
                    try await compile(name, in: state)
                }
                return nil
            }
            do {
                try await Task.sleep(for: Self.pause)
                try await heads.wait(above: height)
            } catch { return }
        }
    }

    /// Returns once a program's current version is compiled.
    func compile(_ name: String, in state: LedgerState) async throws {
        guard let digest = try state.overlay.program(name).flatMap({ Digest($0.code) }),
            !compiled.withLock({ $0.contains(digest) })
        else { return }
        _ = try await perform(on: .deployed) {
            try state.overlay.programCode(name).map(Program.init(code:))
        }
        compiled.withLock { _ = $0.insert(digest) }
    }

    func query(_ name: String, _ call: ProgramCall, in state: LedgerState) async throws
        -> ProgramResult
    {
        try await compile(name, in: state)
        return try await perform(on: .queries) {
            try Self.readConsistently(state.store, state.registry) {
                try $0.queryProgram(name, call)
            }
        }
    }

    /// Why the ledger would refuse a call now.
    func refusal(of call: ProgramCall, to name: String, in state: LedgerState) async throws
        -> RefusalReason?
    {
        try await compile(name, in: state)
        return try await perform(on: .queries) {
            try Self.readConsistently(state.store, state.registry) { overlay in
                var scratch = overlay
                do { try ProgramContract.call(name, call, in: .zero, &scratch) } catch let refusal
                    as Refusal
                { return refusal.reason }
                return nil
            }
        }
    }

    func perform<Value: Sendable>(on queue: Queue, _ job: @escaping @Sendable () throws -> Value)
        async throws -> Value
    {
        let turn = await queues.take([queue.rawValue])
        defer { turn.end() }
        return try await BlockingPool.run(job)
    }

    /// Repeats `body` until all that it has read is the state after one and the same block.
    /// Until then it may see parts of two states, on which it MUST NOT trap.
    static func readConsistently<Value>(
        _ store: any LedgerStore, _ contracts: ContractRegistry,
        _ body: (StateOverlay) throws -> Value
    ) throws -> Value {
        var seen: [[UInt8]: [UInt8]?] = [:]
        func read(_ key: [UInt8]) throws -> [UInt8]? {
            if let known = seen[key] { return known }
            let value = try store.value(for: key)
            seen[key] = .some(value)
            return value
        }
        for _ in 0..<attemptsMax {
            let count = seen.count
            let result = try body(StateOverlay(contracts: contracts, base: read, members: { [] }))
            if seen.count == count { return result }
            let keys = Array(seen.keys)
            let current = Dictionary(uniqueKeysWithValues: zip(keys, try store.values(for: keys)))
            if current == seen { return result }
            seen = current
        }
        throw NodeError(
            .unavailable, "the program's state kept changing during the query", hint: "try again")
    }
}

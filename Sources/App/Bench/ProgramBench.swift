import CairnKit
import CairnServer
import ProgramsContract
import Wasm

/// Calls of a program through the ledger in process, beside transactions of one record each.
enum ProgramBench {
    /// This many calls of `counter` fit into one person's share of a block's fuel.
    private static let callsInFlight = 4_096

    static func run(seconds: Int, folder: BenchFolder) async throws -> BenchResult {
        do { try Wasmtime.load() } catch let failure as ExecutionFailure {
            throw CommandFailure(.server, "unavailable", failure.message, hint: failure.hint)
        }
        let count = min(seconds * LedgerBench.rateMax, LedgerBench.preparedMax)
        let records = try await measure(seconds, at: folder.path + "/records") { node, author in
            try await LedgerLoad.prepare(count, writes: 1, author: author, node: node)
        }
        let calls = try await measure(seconds, at: folder.path + "/calls", inFlight: callsInFlight)
        { node, author in
            @Sendable func signed(_ command: ProgramCommand) throws -> UnverifiedTransaction {
                try LedgerLoad.signed(
                    command.bytes, to: .programs, by: author, at: node, Attachment())
            }
            _ = try await node.engine.submit(signed(.upload(code: counter)))
            _ = try await node.engine.submit(
                signed(.deploy(name: "counter", version: 1, code: .sha256(counter))))
            return try await Workers.prepare(count, chunk: 500) {
                var random = SystemRandomNumberGenerator()
                let key = Identifier(using: &random).bytes
                return try signed(.call(name: "counter", method: "add", input: key))
            }
        }
        return BenchResult(
            name: "program", calls, unit: "calls/s", bound: records.perSecond,
            boundName: "ledger --writes 1", fsyncP99Ms: folder.fsyncP99(), details: [])
    }

    /// Submits transactions to a new node, as `LedgerBench` does.
    private static func measure(
        _ seconds: Int, at path: String, inFlight: Int = LedgerBench.inFlight,
        prepare: (CairnNode, LedgerLoad.Author) async throws -> [UnverifiedTransaction]
    ) async throws -> Measured {
        let data = DataDirectory(path)
        let node = try await CairnNode.open(
            NodeConfiguration(directory: data), clock: WallClock.nowMs)
        async let running: Void = node.engine.run { _ in }
        let prepared = try await prepare(node, LedgerLoad.enrol(node, data))
        let measured = await LedgerLoad.submit(
            prepared, to: node, inFlight: inFlight, seconds: seconds)
        node.engine.stop()
        try await running
        try node.close()
        return measured
    }

    /// A module with two pages of memory, whose method `add` raises the number under the key that
    /// is its input.
    static let counter: [UInt8] = {
        func name(_ text: String) -> [UInt8] { Array(text.utf8).lengthPrefixed }
        func section(_ id: UInt8, _ items: [[UInt8]]) -> [UInt8] {
            [id] + ([UInt8(items.count)] + items.joined()).lengthPrefixed
        }
        let types: [[UInt8]] = [
            [0x60, 2, 0x7f, 0x7f, 1, 0x7f], [0x60, 4, 0x7f, 0x7f, 0x7f, 0x7f, 1, 0x7f],
            [0x60, 4, 0x7f, 0x7f, 0x7f, 0x7f, 0], [0x60, 0, 0],
        ]
        let imports = ["input", "get", "set"].enumerated().map { type, function -> [UInt8] in
            name("cairn") + name(function) + [0, UInt8(type)]
        }
        let body: [UInt8] = [
            0,  // no locals
            0x41, 0, 0x41, 16, 0x10, 0, 0x1a,  // input(0, 16)
            0x41, 0, 0x41, 16, 0x41, 16, 0x41, 8, 0x10, 1, 0x1a,  // get(0, 16, 16, 8)
            0x41, 16, 0x41, 16, 0x29, 3, 0, 0x42, 1, 0x7c, 0x37, 3, 0,  // memory[16] += 1
            0x41, 0, 0x41, 16, 0x41, 16, 0x41, 8, 0x10, 2, 0x0b,  // set(0, 16, 16, 8)
        ]
        let sections = [
            section(1, types), section(2, imports), section(3, [[3]]), section(5, [[0, 2]]),
            section(7, [name("add") + [0, 3]]), section(10, [body.lengthPrefixed]),
        ]
        return MeteredModule.header + sections.joined()
    }()
}

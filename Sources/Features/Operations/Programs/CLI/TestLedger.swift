import CairnKit
import ProgramsContract
import SwiftProtobuf

/// A ledger state in memory with one program, on which the `programs` contract runs test steps.
struct TestLedger {
    struct Result {
        let method: String
        let fuel: Int
        var failures: [String] = []
    }

    private var state = StateOverlay(emptyWith: Installation.contracts)
    /// 1 January 2030, until a step sets another.
    private var timeMs: UInt64 = 1_893_456_000_000

    private static let name = "test"

    /// - Throws: `InvalidProgram`, which says more than the contract's refusal.
    init(code: [UInt8]) throws {
        _ = try Program(code: code)
        try ProgramContract.deploy(code, as: Self.name, version: 1, atMs: timeMs, &state)
    }

    /// Runs a step in a block of its own, and compares the outcome with what it expects.
    mutating func run(_ step: TestStep) throws -> Result {
        timeMs = step.timeMs ?? timeMs
        state.blockFuel = [:]
        func id(_ byte: UInt8) throws -> Identifier {
            try Identifier(field: [UInt8](repeating: byte, count: 16).field, of: "id")
        }
        let call = ProgramCall(
            method: step.method, input: step.input, member: try id(step.member),
            person: try id(step.person ?? step.member), roles: step.roles, timeMs: timeMs)
        var done: ProgramResult?
        var refusal: RefusalReason?
        do {
            try state.attempt {
                done =
                    try step.isQuery
                    ? $0.queryProgram(Self.name, call)
                    : ProgramContract.call(Self.name, call, in: .zero, &$0)
            }
            refusal = done?.refusal
        } catch let error as Refusal {
            refusal = error.reason
        }
        return Result(
            method: step.method, fuel: done?.fuel ?? state.blockFuel[[], default: 0],
            failures: try failures(of: step, done, refusal?.rawValue))
    }

    private func explanation(of refusal: String) throws -> String? {
        if refusal.hasPrefix("refused-") { return nil }
        let reason = RefusalReason(refusal)
        guard reason == .unknownMethod else { return reason.programExplanation }
        let methods = try state.program(Self.name)?.methods ?? []
        return "the methods are \(methods.joined(separator: ", ")) (exported functions with a "
            + "lower-case initial, and without parameters and results)"
    }

    private func failures(of step: TestStep, _ done: ProgramResult?, _ refusal: String?) throws
        -> [String]
    {
        guard [step.refused, step.refused.map { "refused-" + $0 }].contains(refusal) else {
            let failure = "\(refusal ?? "accepted"), expected \(step.refused ?? "success")"
            return [failure] + [try refusal.flatMap(explanation)].compactMap { $0 }
        }
        var failures: [String] = []
        func compare(_ what: String, _ found: [UInt8], _ expected: [UInt8]?) {
            guard let expected, found != expected else { return }
            let left = ProgramBytes(found).shown
            let right = ProgramBytes(expected).shown
            failures.append("\(what) is \"\(left)\", expected \"\(right)\"")
        }
        compare("the output", done?.output ?? [], step.output)
        let events = done?.events.map(\.name) ?? []
        if let expected = step.events, events != expected {
            failures.append("the events are \(events), expected \(expected)")
        }
        for (key, expected) in step.state {
            let entry = try state.value(
                .programValue(Self.name, key: key), as: Google_Protobuf_BytesValue.self)
            compare(ProgramBytes(key).shown, entry.map { [UInt8]($0.value) } ?? [], expected)
        }
        return failures
    }
}

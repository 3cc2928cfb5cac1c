import Contracts
import Glibc
import LedgerCore
import ProgramsContract
import Testing
@testable import Wasm

/// Modules for tests, written in WebAssembly's text format.
enum Guest {
    static func assemble(_ text: String) throws -> [UInt8] {
        typealias Convert =
            @convention(c) (UnsafePointer<CChar>, Int, UnsafeMutablePointer<Int>) -> Int
        try Wasmtime.load()
        let path = try Wasmtime.places()[0]
        let library = try #require(dlopen(path, RTLD_NOW))
        let convert = unsafeBitCast(dlsym(library, "wasmtime_wat2wasm"), to: Convert.self)
        var vector = [0, 0]
        let error = convert(text, text.utf8.count, &vector)
        try #require(error == 0, "cannot assemble \(text.suffix(300))")
        return Array(UnsafeRawBufferPointer(start: .init(bitPattern: vector[1]), count: vector[0]))
    }

    /// A module with all imports, one page with "nurse" at 100, and these methods.
    static func module(_ methods: [String: String], beside more: String = "") throws -> [UInt8] {
        let functions = methods.sorted { $0.key < $1.key }.map {
            "(func $\($0) (export \"\($0)\") (local $n i32) \($1))"
        }
        return try assemble(
            """
            (module
              (import "cairn" "input" (func $input (param i32 i32) (result i32)))
              (import "cairn" "output" (func $output (param i32 i32)))
              (import "cairn" "get" (func $get (param i32 i32 i32 i32) (result i32)))
              (import "cairn" "set" (func $set (param i32 i32 i32 i32)))
              (import "cairn" "caller" (func $caller (param i32)))
              (import "cairn" "has_role" (func $has_role (param i32 i32) (result i32)))
              (import "cairn" "time" (func $time (result i64)))
              (import "cairn" "event" (func $event (param i32 i32 i32 i32)))
              (import "cairn" "refuse" (func $refuse (param i32 i32)))
              (memory 1) (data (i32.const 100) "nurse") \(more) \(functions.joined()))
            """)
    }

    /// An instruction with constant operands.
    static func op(_ instruction: String, _ operands: Int...) -> String {
        "(\(instruction) \(operands.map { "(i32.const \($0))" }.joined()))"
    }

    /// Raises the byte under the key "nurse", and emits it.
    static let count = """
        \(op("call $get", 100, 5, 0, 1)) drop
        (i32.store8 (i32.const 0) (i32.add \(op("i32.load8_u", 0)) (i32.const 1)))
        \(op("call $set", 100, 5, 0, 1)) \(op("call $event", 100, 5, 0, 1))
        """
    static let key = Array("nurse".utf8)

    /// Methods that must be refused, and why.
    static let faults: [(method: String, body: String, reason: RefusalReason)] = [
        ("spin", "(loop (br 0))", .programFuel),
        ("switch", "(loop (block (br_table 0 1 (i32.const 7))))", .programFuel),
        ("fill", "(loop \(op("memory.fill", 0, 1, 65_536)) (br 0))", .programFuel),
        ("read", "(loop \(op("call $get", 0, 9, 0, 0)) (br 0))", .programFuel),
        ("write", "(loop \(op("call $set", 0, 9, 0, 16_384)) (br 0))", .programFuel),
        ("grow", "(loop \(op("memory.grow", 1)) (br 0))", .programMemory),
        ("leap", "\(op("memory.grow", -1)) drop", .programMemory),
        ("recurse", "(call $recurse)", .programStack),
        ("indirect", op("call_indirect", 0), .programStack),
        ("nowhere", op("call_indirect", 1), .programTrap),
        ("divide", "\(op("i32.div_u", 1, 0)) drop", .programTrap),
        ("convert", "(i32.trunc_f32_s (f32.const nan)) drop", .programTrap),
        ("outside", op("i32.store", 65_533, 0), .programTrap),
        ("copy", op("memory.copy", 1, 0, 65_536), .programTrap),
        ("pointer", op("call $output", -1, 2), .programTrap),
        ("edge", op("call $caller", 65_505), .programTrap),
        ("undone", count + " unreachable", .programTrap),
        ("key", op("call $set", 0, 129, 0, 1), .programLimit),
        ("value", op("call $set", 0, 1, 0, 16_385), .programLimit),
        ("chatter", "(loop \(op("call $event", 100, 5, 0, 0)) (br 0))", .programLimit),
        ("nameless", op("call $refuse", 0, 5), .programBadName),
        ("wordy", op("call $refuse", 100, 41), .programBadName),
        ("overflow", "\(op("i32.div_s", -1 << 31, -1)) drop", .programTrap),
        ("decline", count + op("call $refuse", 100, 5), RefusalReason("refused-nurse")),
    ]

    /// A module with all `faults`, and `count`.
    static func faulty() throws -> [UInt8] {
        try module(
            faults.reduce(into: ["count": count]) { $0[$1.method] = $1.body },
            beside: "(table 1 funcref) (elem (i32.const 0) $indirect)")
    }

    static func call(_ method: String, _ input: [UInt8] = []) throws -> ProgramCall {
        ProgramCall(
            method: method, input: input, member: try #require(Identifier(0..<16)),
            person: try #require(Identifier(16..<32)), roles: ["nurse"], timeMs: 1 << 40)
    }

    /// Runs one method on an empty state.
    static func run(_ body: String, beside more: String = "", input: [UInt8] = []) throws
        -> ProgramResult
    {
        try Program(code: module(["run": body], beside: more))
            .run(call("run", input), readOnly: false) { _ in nil }
    }
}

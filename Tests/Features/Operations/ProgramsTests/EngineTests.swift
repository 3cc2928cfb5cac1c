import Contracts
import Foundation
import ProgramsContract
import TestSupport
import Testing
@testable import Wasm

@Suite("Programs run alike on every machine")
struct EngineTests {
    @Test func aProgramSeesItsInputCallerRolesAndTime() throws {
        let result = try Guest.run(
            """
            \(Guest.op("call $caller", 0)) (i64.store (i32.const 32) (call $time))
            (i32.store8 (i32.const 40) \(Guest.op("call $has_role", 100, 5)))
            (i32.store8 (i32.const 41) \(Guest.op("call $has_role", 100, 4)))
            (i32.store8 (i32.const 42) \(Guest.op("call $get", 100, 5, 0, 9)))
            (i32.store8 (i32.const 43) \(Guest.op("call $input", 44, 2)))
            \(Guest.op("call $output", 0, 47))
            """, input: [7, 8, 9])
        #expect(result.output.prefix(32).elementsEqual(0..<32))
        #expect(result.output.dropFirst(32) == [0, 0, 0, 0, 0, 1, 0, 0, 1, 0, 255, 3, 7, 8, 0])
    }

    /// Old blocks replay only while these numbers hold.
    @Test func pricesAndDepthAreFixed() throws {
        let twice = try Guest.run(Guest.count + Guest.count)
        #expect(twice.writes == [Guest.key: [2]])
        #expect(twice.fuel == 119_415)
        #expect(try Guest.run("(call $run)").fuel == 276_672)
        let copied = try [0, 16_000].map { try Guest.run(Guest.op("memory.copy", 0, 1, $0)).fuel }
        #expect(copied[1] - copied[0] == 1_000)
        let grown = try [0, 255, 256].map { try Guest.run(Guest.op("memory.grow", $0) + "drop") }
        #expect(grown.map(\.refusal) == [nil, nil, .programMemory])
        #expect(grown[1].fuel - grown[0].fuel == 255 * 16_384)
    }

    @Test func aReturnGivesItsStackBack() throws {
        let result = try Guest.run("(loop (call $leaf) (br 0))", beside: "(func $leaf return)")
        #expect(result.refusal == .programFuel)
    }

    @Test func nansAreCanonical() throws {
        let result = try Guest.run(
            """
            (f32.store (i32.const 0) (f32.add (f32.const -nan:0x1234) (f32.load (i32.const 8))))
            (f32.store (i32.const 4) (f32.div (f32.const 0) (f32.load (i32.const 8))))
            \(Guest.op("call $output", 0, 8))
            """)
        #expect(result.output == [0, 0, 0xc0, 0x7f, 0, 0, 0xc0, 0x7f])
    }

    @Test func hugeFramesAreCountedAndFitASmallThread() async throws {
        func times(_ count: Int, _ text: String) -> String { String(repeating: text, count: count) }
        let each = (1...100).map { "(local.set \($0) (f64.sqrt (local.get \($0))))" }.joined()
        let bodies = [
            times(1_000, "(f64.load (i32.const 0))") + "(call $run)" + times(999, "f64.add ")
                + "drop",
            "(local \(times(100, "f64 ")))" + times(100, "(loop ") + each + "(call $run)"
                + times(100, "(br_if 0 (local.get 0)))"),
        ]
        for body in bodies {
            let program = try Program(code: Guest.module(["run": body]))
            let call = try Guest.call("run")
            let result = try await withCheckedThrowingContinuation { continuation in
                let thread = Thread {
                    continuation.resume(
                        with: Result { try program.run(call, readOnly: true) { _ in nil } })
                }
                thread.stackSize = 128 << 10
                thread.start()
            }
            #expect(result.refusal == .programStack)
        }
    }

    @Test func anErrorOfTheStoreIsNoRefusal() throws {
        let program = try Program(code: Guest.faulty())
        #expect(throws: CancellationError.self) {
            try program.run(Guest.call("count"), readOnly: false) { _ in throw CancellationError() }
        }
    }

    @Test func modulesOutsideTheRulesAreRefusedInWords() throws {
        let long = String(repeating: "nop ", count: 19_000)
        let cases = [
            (#"(import "wasi" "random_get" (func)) (memory 1)"#, "wasi.random_get"),
            (#"(import "cairn" "time" (func)) (memory 1)"#, "signature"),
            ("", "one memory"), ("(memory 257)", "257 memory pages"),
            ("(memory 1 1 shared)", "shared"), ("(memory i64 1)", "64-bit"),
            ("(memory 1) (table 5000 funcref)", "table entries"),
            ("(memory 1) (start 0)", "start"),
            (#"(memory 1) (data (i32.const 65536) "a")"#, "outside"),
            (#"(memory 1) (data (i32.const -1) "a")"#, "outside"),
            ("(memory 1) (table 1 funcref) (elem (i32.const 1) 0)", "outside"),
            ("(memory 1) (func (v128.const i64x2 0 0) drop)", "0xfd"),
            ("(memory 1) (func (return_call 0))", "0x12"),
            ("(memory 1) (table 1 funcref) (func unreachable table.grow 0 drop)", "0xfc"),
            // The fuel and the depth, had they been added already.
            ("(memory 1) (func (global.set 0 (i64.const 9)))", "well-formed"),
            ("(memory 1) (func (local.set 0 (i32.const 0)))", "well-formed"),
            ("(memory 1) (func i32.add)", "not valid"),
            ("(memory 1) (func \(long) \(long))", "too large"),
            ("(memory 1)" + String(repeating: "(func \(long))", count: 2), "too much code"),
        ]
        for (text, words) in cases {
            let code = try Guest.assemble(#"(module \#(text) (func (export "run")))"#)
            let error = #expect(throws: InvalidProgram.self) { try Program(code: code) }
            #expect(error?.message.contains(words) == true, "\(words): \(error?.message ?? "")")
        }
    }

    /// Such a function is light, and would hold a block for long while it is compiled.
    @Test(arguments: [("local.get 0 if ", "end "), ("local.get 0 br_if 0 ", "")])
    func manyPathsThatMergeManyLocalsAreRefused(before: String, after: String) throws {
        func check(_ instruction: String) throws {
            let body = [
                "(local", String(repeating: "i32 ", count: 13), ") block",
                String(repeating: before, count: 2_000),
                (0..<13).map { "i32.const 1 \(instruction) \($0) drop " }.joined(), "unreachable",
                String(repeating: after, count: 2_000), "end",
            ].joined(separator: " ")
            let code = try Guest.assemble(#"(module (memory 1) (func (export "a") \#(body)))"#)
            _ = try MeteredModule(code, imports: [])
        }
        try check("local.get")
        let error = #expect(throws: InvalidModule.self) { try check("local.tee") }
        #expect(error?.message.contains("too much code to compile") == true)
    }

    /// An `ExecutionFailure` here would halt every node.
    @Test func aDamagedModuleIsInvalidOrRuns() async throws {
        let whole = try Guest.module(
            ["run": Guest.count + "(loop \(Guest.op("call_indirect", 0)))"],
            beside: """
                (table 1 2 funcref) (elem (i32.const 0) $more) (global (mut i32) (i32.const 1))
                (func $more (memory.fill (memory.grow (global.get 0)) (i32.const 1) (i32.const 9)))
                """)
        for await item in Soak.cases(usual: 1_000, long: 1_000_000) {
            var code = whole
            var random = item.random
            for _ in 0...Int.random(in: 0...1, using: &random) {
                code[.random(in: code.indices, using: &random)] =
                    .random(in: Bool.random(using: &random) ? 0...16 : 0...255, using: &random)
            }
            do {
                _ = try Program(code: code).run(Guest.call("run"), readOnly: false) { _ in nil }
            } catch {
                #expect(error is InvalidProgram, "\(item): \(error)")
            }
        }
    }

    @Test func anotherLibraryIsNotLoaded() {
        let error = #expect(throws: ExecutionFailure.self) { try Wasmtime.find(among: ["/bin/sh"]) }
        #expect(error?.message.contains("another version") == true)
    }
}

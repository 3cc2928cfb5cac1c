import Contracts
import LedgerCore
@testable import ProgramsContract
import StandardContracts
import Testing

@Suite("The programs contract keeps its limits")
final class ProgramContractTests {
    private var state = StateOverlay.empty

    private func attempt(_ body: (inout StateOverlay) throws -> Void) throws -> RefusalReason? {
        do { try state.attempt(body) } catch let refusal as Refusal { return refusal.reason }
        return nil
    }

    @discardableResult
    private func deploy(_ name: String, version: UInt32 = 1, _ body: String = Guest.count) throws
        -> RefusalReason?
    {
        let code = try Guest.module(["run": body])
        defer { state.blockFuel = 0 }
        return try attempt {
            try ProgramContract.deploy(code, as: name, version: version, atMs: 1, &$0)
        }
    }

    @discardableResult
    private func call(_ name: String) throws -> RefusalReason? {
        try attempt { try ProgramContract.call(name, Guest.call("run"), in: .zero, &$0) }
    }

    @Test func eachProgramHasItsOwnStateWhichAnUpgradeKeeps() throws {
        for name in ["a", "an"] { try deploy(name) }
        for name in ["a", "a", "an"] { #expect(try call(name) == nil) }
        #expect(try state.queryProgram("a", Guest.call("run")).refusal == .programReadOnly)
        #expect(try state.queryProgram("a", Guest.call("$fuel")).refusal == .unknownMethod)
        #expect(try deploy("a") == .versionConflict)
        let show = Guest.op("call $get", 100, 5, 0, 1) + "drop" + Guest.op("call $output", 0, 1)
        try deploy("a", version: 2, show)
        #expect(try state.queryProgram("a", Guest.call("run")).output == [2])
        try call("a")
        #expect(try state.programEvents("a", last: 2).map(\.name) == ["nurse", "output"])
        // The same bytes as "a" and "nurse".
        #expect(try state.bytes(.programValue("an", key: Array("urse".utf8))) == nil)
        #expect(try call("b") == .unknownProgram)
    }

    @Test func refusedCallsUseUpTheBlock() throws {
        try deploy("a", Guest.op("memory.fill", 0, 0, -1))
        for _ in 0..<20 { #expect(try call("a") == .programFuel) }
        #expect(try call("a") == .blockFuel)
        #expect(try deploy("b") == .blockFuel)
    }

    @Test func aFullStateCanOnlyShrink() throws {
        try deploy("a")
        var program = try #require(try state.program("a"))
        for (room, reason) in [(69, RefusalReason.programLimit), (70, nil)] {
            program.stateBytes = UInt64(ProgramLimit.stateBytes - room)
            state.set(.program("a"), program)
            #expect(try call("a") == reason)
        }
        #expect(try state.bytes(.programValue("a", key: Guest.key)) == [1])
        try deploy("a", version: 2, Guest.op("call $set", 100, 5, 0, 0))
        try call("a")
        #expect(try state.program("a")?.stateBytes == program.stateBytes)
        #expect(try state.value(.programValue("a", key: Guest.key)) == nil)
    }

    @Test func eventsAndProgramsAreBounded() throws {
        for number in 0..<64 { #expect(try deploy("p\(number)") == nil) }
        #expect(try deploy("more") == .programsFull)
        for _ in 0..<1_030 { try call("p0") }
        #expect(try state.programEvents("p0", last: .max).map(\.sequence) == Array(7...1_030))
    }
}

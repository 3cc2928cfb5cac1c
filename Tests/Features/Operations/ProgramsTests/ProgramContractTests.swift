import CLIKit
import ChainStore
import Contracts
import LedgerCore
@testable import Programs
@testable import ProgramsContract
import StandardContracts
import Testing

@Suite("The programs contract keeps its limits")
final class ProgramContractTests {
    private var state = StateOverlay(emptyWith: .standard)

    private func attempt(_ body: (inout StateOverlay) throws -> Void) throws -> RefusalReason? {
        do { try state.attempt(body) } catch let refusal as Refusal { return refusal.reason }
        return nil
    }

    @discardableResult
    private func deploy(_ name: String, version: UInt32 = 1, _ body: String = Guest.count) throws
        -> RefusalReason?
    {
        let code = try Guest.module(["run": body])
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

    @Test func noPersonOrMemberUsesUpTheBlock() throws {
        try deploy("a", Guest.op("memory.fill", 0, 0, -1))
        /// How many calls run, each of which takes a twentieth of the block.
        func flood(_ member: UInt8, _ person: UInt8) throws -> Int {
            let call = ProgramCall(
                method: "run", input: [], member: try #require(Identifier(member..<member + 16)),
                person: try #require(Identifier(person..<person + 16)), roles: [], timeMs: 1)
            let reasons = try (0..<21).map { _ in
                try attempt { try ProgramContract.call("a", call, in: .zero, &$0) }
            }
            #expect(reasons.last == .blockFuel)
            return reasons.count { $0 == .programFuel }
        }
        #expect(try (1...4).map { try flood(1, $0) } == [7, 2, 1, 0])
        #expect(try (2...7).map { try flood($0, 1) } == [4, 2, 2, 1, 1, 0])
    }

    @Test func aBlockDeploysWithoutCompiling() throws {
        #expect(try deploy("a", "(i32.const 4711) drop") == nil)
        let digest = Digest.sha256(try #require(try state.programCode("a")))
        #expect(throws: CancellationError.self) {
            try Program(digest) { throw CancellationError() }
        }
    }

    @Test func aQuerySeesNoHalfOfATransfer() throws {
        let store = MemoryLedgerStore()
        let from = StateKey.programValue("a", key: [0])
        let to = StateKey.programValue("a", key: [1])
        var moved: UInt8 = 0
        func transfer() throws {
            var commit = LedgerCommit(
                height: UInt64(moved), head: [],
                block: BlockPlace(
                    position: ChainPosition(segment: 0, offset: 0, length: 1), firstLeaf: 0))
            moved += 1
            commit.stateWrites = [(from.bytes, [100 - moved]), (to.bytes, [moved])]
            try store.commit(commit)
        }
        try transfer()
        let balances = try ProgramRunner.readConsistently(store, Installation.contracts) { state in
            let first = try state.value(from)
            try transfer()
            return [first, try state.value(to)]
        }
        #expect(balances == [[98], [2]])
    }

    @Test func aRehearsalSurvivesAValueNewerThanItsProgram() throws {
        try deploy("a", Guest.op("call $set", 100, 5, 0, 0))
        state.set(.programValue("a", key: Guest.key), bytes: [1])
        #expect(try call("a") == .programLimit)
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

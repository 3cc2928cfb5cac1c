import CLIKit
import ClientKit
import ChildProcess
import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import ChannelTestSupport
@testable import NodeTestSupport
@testable import Programs
@testable import ProgramsContract
import Proofs
import RecordStore
import Synchronization
import Testing

@Suite("Programs in a network", .features)
struct ProgramNetworkTests {
    @Test func faultsAreRefusedAlikeAndTheNetworkGoesOn() async throws {
        try await TestNetwork.with(["A", "B", "C"]) { network in
            try await badModulesAreRefused(network)
            try await theMajorityDecides(network)
            try await slowAndOutdatedModulesGetNoVote(network)
            for (place, fault) in Guest.faults.enumerated() {
                let reason = try await network[place % 3].administrator.call(fault.method)
                #expect(reason == fault.reason, "\(fault.method)")
            }
            try await allStaffAndNoPatientsCall(network)
            // A follower halts at a block whose refusals or writes differ from its own.
            try await network.agree()
            for member in network.members {
                #expect(member.node.engine.halted == nil)
                let events = try member.node.engine.state.overlay.programEvents("faulty", last: 9)
                #expect(events.map { [UInt8]($0.data) } == [[1]])
            }
            let snapshot = try await SnapshotStage.export(network[0].node)
            _ = try SnapshotVerifier(
                trust: .genesis(network[0].node.identity.genesis.bytes),
                contracts: Installation.contracts
            )
            .verify(read: SnapshotParts.reader(snapshot))
            try await aNodeWithoutWasmtimeHaltsAfterTheVote(network)
            try await aChannelHasItsOwnVotesAndState(network)
            try await network.stop(network[2])
            let findings = try await DataVerifier(network[2].directory).run().findings
            #expect(findings == [])
        }
    }

    private func allStaffAndNoPatientsCall(_ network: TestNetwork) async throws {
        let patient = try await network[1].enrol(.patient)
        #expect(try await patient.call("count") == .policyNotMet)
        let call = ProgramCommand.call(name: "faulty", method: "count", input: []).bytes
        let error = await #expect(throws: SharingParty.Refused.self) {
            try await patient.stamp("programs", call)
        }
        #expect(error?.reason.contains("only members' staff") == true)
        let height = network[0].node.engine.head.tip.height
        let trapped = await #expect(throws: SharingParty.Refused.self) {
            try await network[0].administrator.stamp(
                "programs",
                ProgramCommand.call(name: "faulty", method: "divide", input: Array("zqsecret".utf8))
                    .bytes)
        }
        #expect(trapped?.reason == "program-trap")
        for height in height...network[0].node.engine.head.tip.height {
            #expect(
                try !network[0].node.records.reader.whole(height).batchBytes.contains(
                    Array("zqsecret".utf8)))
        }
        // A role that writes no records.
        try await network[2].enrol(.auditor).stamp("programs", call)
    }

    private func badModulesAreRefused(_ network: TestNetwork) async throws {
        let first = network[0].administrator
        let second = network[1].administrator
        let whole = try Guest.faulty()
        for code in [[], Array(whole.dropLast()), whole + whole] {
            #expect(try await second.submit(.upload(code: code)) == .programInvalid)
        }
        #expect(try await network[0].enrol(.nurse).submit(.upload(code: whole)) == .policyNotMet)

        // Only wasmtime sees this fault. An honest node would not have submitted it.
        let mistyped = try Guest.module(["run": "i32.add"])
        #expect(try await first.submit(.upload(code: mistyped)) == nil)
        let proposal = try await first.propose(
            .deploy(name: "mistyped", version: 1, code: .sha256(mistyped)))
        #expect(try await second.approve(proposal) == .programInvalid)
        let vote = try second.signed(.approvals, Act.approve(proposal))
        let error = await #expect(throws: NodeError.self) {
            try await network[1].node.services[ProgramPreflight.self]
                .validate(vote.intent, vote.stamps, nil)
        }
        #expect(error?.message.contains("not valid WebAssembly") == true)

        for number in 0..<ProgramLimit.uploads {
            #expect(try await first.submit(.upload(code: Guest.module(["m\(number)": ""]))) == nil)
        }
        #expect(try await second.approve(proposal) == .unknownCode)
    }

    private func theMajorityDecides(_ network: TestNetwork) async throws {
        let first = network[1].administrator
        let second = network[2].administrator
        let code = try Guest.faulty()
        #expect(try await first.submit(.upload(code: code)) == nil)
        let steps: [(ProgramCommand, before: RefusalReason)] = [
            (.deploy(name: "faulty", version: 1, code: .sha256(code)), .unknownProgram),
            (.pause(name: "faulty"), .programTrap), (.resume(name: "faulty"), .programPaused),
        ]
        for (command, before) in steps {
            #expect(try await first.submit(command) == .policyNotMet)
            let proposal = try await first.propose(command)
            #expect(try await first.call("divide") == before)
            #expect(try await second.approve(proposal) == nil)
        }
        let upload = try first.signed(.programs, ProgramCommand.upload(code: code).bytes)
        #expect(
            try await first.submit(.approvals, Act.propose(upload.intent.bytes)) == .notProposable)
    }

    private func slowAndOutdatedModulesGetNoVote(_ network: TestNetwork) async throws {
        let digest = Digest.sha256(try Guest.faulty())
        var preflight = network[0].node.services[ProgramPreflight.self]
        try await network.eventually("a node that did not vote compiles the program") {
            preflight.runner.compiled.withLock { $0.contains(digest) }
        }
        preflight.compileTimeMax = .zero
        for (version, words) in [(UInt32(1), "already deployed"), (2, "ms to compile")] {
            let proposal = try await network[1].administrator.propose(
                .deploy(name: "faulty", version: version, code: digest))
            try await network.agree()
            let vote = try network[0].administrator.signed(.approvals, Act.approve(proposal))
            let error = await #expect(throws: NodeError.self) {
                try await preflight.validate(vote.intent, vote.stamps, nil)
            }
            #expect(error?.message.contains(words) == true)
        }
    }

    private func aChannelHasItsOwnVotesAndState(_ network: TestNetwork) async throws {
        let first = network[1].administrator
        let second = network[2].administrator
        let ledgers = try await network.channel("trade", [network[1], network[2]])
        let code = try Guest.faulty()
        try await first.stamp("programs", ProgramCommand.upload(code: code).bytes, on: "trade")
        let deploy = ProgramCommand.deploy(name: "faulty", version: 1, code: .sha256(code))
        var intent = try first.signed(.programs, deploy.bytes).intent
        intent.channel = "trade"
        try await first.stamp("approvals", Act.propose(intent.bytes), on: "trade")
        #expect(try ledgers[0].engine.state.overlay.programNames() == [])
        try await second.stamp("approvals", Act.approve(Intent.id(of: intent.bytes)), on: "trade")
        let call = ProgramCommand.call(name: "faulty", method: "count", input: [])
        try await second.stamp("programs", call.bytes, on: "trade")
        for ledger in ledgers {
            #expect(try ledger.engine.state.overlay.program("faulty")?.events == 1)
        }
    }

    private func aNodeWithoutWasmtimeHaltsAfterTheVote(_ network: TestNetwork) async throws {
        let first = network[0].administrator
        try await network.stop(network[2])
        let code = try Guest.module(["count": Guest.count])
        #expect(try await first.submit(.upload(code: code)) == nil)
        let proposal = try await first.propose(
            .deploy(name: "faulty", version: 2, code: .sha256(code)))
        let vote = try network[1].administrator.signed(.approvals, Act.approve(proposal))
        let height = try await network[1].node.engine.submit(vote).height

        let folder = try TestFolder()
        let cairn = URL(filePath: CommandLine.arguments[0]).deletingLastPathComponent().path
        let node = try LocalProcess(
            [
                cairn + "/cairn", "serve", "--data", network[2].directory.path, "--listen",
                "127.0.0.1:0",
            ], environment: ["CAIRN_WASMTIME": folder.path + "/none"], log: folder.path + "/log")
        defer { withExtendedLifetime(folder) { node.kill() } }
        let line = try await node.line(within: TestNetwork.patience) { $0.contains("halted") }
        let words = "halted before height \(height): programs need wasmtime"
        #expect(line?.contains(words) == true, "\(node.lines)")
        #expect(try await first.call("count") == nil)
        #expect(node.isRunning)
        node.stop()

        try await network.start(network[2])
        #expect(try network[2].node.engine.state.overlay.program("faulty")?.events == 2)
    }
}

/// Submits straight to the ledger, as a node without `ProgramPreflight` would.
extension TestPerson {
    fileprivate func signed(_ contract: Contracts.Name, _ command: [UInt8]) throws
        -> UnverifiedTransaction
    {
        var random = SystemRandomNumberGenerator()
        let now = member.clock.now()
        let intent = Intent(
            network: wallet.network, channel: CairnNode.channel, author: id,
            notBeforeMs: now - 30_000, notAfterMs: now + 240_000, nonce: Identifier(using: &random),
            contract: contract.rawValue, contractVersion: 1, command: command
        ).bytes
        let stamp = try EStamp(
            intent: Intent.id(of: intent), purpose: .author,
            signingWith: wallet.defaultKey.signingKey)
        return try .init(intentBytes: intent, stamps: [stamp], attachment: Attachment())
    }

    fileprivate func submit(_ contract: Contracts.Name, _ command: [UInt8]) async throws
        -> RefusalReason?
    {
        let outcome = try await member.node.engine.submit(signed(contract, command))
        return outcome.receipt.refused.map { RefusalReason($0) }
    }

    fileprivate func submit(_ command: ProgramCommand) async throws -> RefusalReason? {
        try await submit(.programs, command.bytes)
    }

    fileprivate func call(_ method: String) async throws -> RefusalReason? {
        try await submit(.call(name: "faulty", method: method, input: []))
    }

    fileprivate func propose(_ command: ProgramCommand) async throws -> Digest {
        let proposed = try signed(.programs, command.bytes)
        try #require(try await submit(.approvals, Act.propose(proposed.intent.bytes)) == nil)
        return proposed.id
    }

    fileprivate func approve(_ proposal: Digest) async throws -> RefusalReason? {
        try await submit(.approvals, Act.approve(proposal))
    }
}

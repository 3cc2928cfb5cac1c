import ClientKit
import Contracts
import FeatureKit
import Foundation
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import Proofs
import StandardContracts
import TestSupport
import Testing

@Suite("The people in a proof", .features, .timeLimit(.minutes(5)))
struct ProofPeopleTests {
    /// A proof has four Merkle paths, and a hundred times the accounts add seven digests to each.
    private static let growthBytesMax = 4 * 7 * 34 + 256

    @Test func aProofDoesNotGrowWithTheAccounts() async throws {
        let folder = try TestFolder()
        let story = try await PeopleStory(folder.path + "/node", random: SeededGenerator())
        let founder = story.keys[0]
        for _ in 0..<3 { try await story.enrol(["nurse"], by: founder) }
        let nurse = story.keys[2]
        var sizes = [Int]()
        for accounts in [10, 100, 1_000] {
            try await story.enrolPatients(accounts - story.patients.count, by: founder)
            try await story.write(as: nurse)
            #expect(story.patients.count == accounts)
            let everybody = story.keys.map(\.person) + story.patients
            let proof = try await Self.proof(of: try #require(story.written.last), story)
            #expect(try Self.verify(proof, story).author == "\(nurse.person)")
            #expect(Self.named(everybody, in: proof) == [founder.person, nurse.person])
            sizes.append(proof.count)

            let entry = try await story.node.node.proofs.proof(ofState: StateKey.parameters.bytes)
            #expect(try Self.verify(entry, story).state?.value != nil)
            #expect(Self.named(everybody, in: entry) == [founder.person])
            // A stored proof loses the enrolments that it does not need.
            var stored = try ProofFile.read(entry)
            stored.membership = try ProofFile.read(proof).membership
            let proofs = story.node.node.proofs
            #expect(try proofs.trimmed(stateProof: ProofFile.bytes(stored)) == entry)
        }
        #expect(sizes[2] - sizes[0] <= Self.growthBytesMax && sizes[2] < 16_000, "\(sizes)")
        try await story.node.stop()
    }

    @Test func everyHistoryOfPeopleGivesProofsThatVerify() async throws {
        for await one in Soak.cases(usual: 3, long: 200, pinned: 1, seconds: 120) {
            let folder = try TestFolder()
            let story = try await PeopleStory(folder.path + "/node", random: one.random)
            for step in 0..<100 {
                if step.isMultiple(of: 5) { try await story.write() }
                try await story.step()
            }
            var proofs = [[UInt8]]()
            for written in story.written {
                let proof = try await Self.proof(of: written, story)
                let report = try Self.verify(proof, story)
                #expect(report.signers.map(\.holder.roles) == [written.roles], "\(one)")
                #expect(Self.named(story.patients, in: proof).isEmpty, "\(one)")
                for revocation in story.revocations[written.author] ?? [] {
                    #expect(Data(proof).range(of: Data(revocation)) != nil, "\(one)")
                }
                proofs.append(proof)
            }
            try #require(!proofs.isEmpty, "\(one)")
            try await story.node.stop()
            guard VerifierPython.isWanted else { continue }
            let verdicts = try Self.secondVerdicts(on: proofs, story, in: folder)
            #expect(verdicts == proofs.map { _ in "holds" }, "\(one)")
        }
    }

    private static func proof(
        of written: PeopleStory.Written, _ story: PeopleStory
    ) async throws -> [UInt8] {
        try await story.node.node.proofs.proof(of: written.record, version: nil, opening: false)
    }

    private static func verify(_ proof: [UInt8], _ story: PeopleStory) throws -> ProofReport {
        let trust = ProofTrust.genesis(story.node.node.identity.genesis.bytes)
        return try ProofVerifier(trust: trust, contracts: .standard).verify(proof)
    }

    /// Those whose id is anywhere in the file.
    private static func named(_ people: [Identifier], in proof: [UInt8]) -> [Identifier] {
        let file = Data(proof)
        return people.filter { file.range(of: Data($0.bytes)) != nil }
    }

    /// What the verifier in Python says of each proof.
    private static func secondVerdicts(
        on proofs: [[UInt8]], _ story: PeopleStory, in folder: TestFolder
    ) throws -> [String] {
        var list = ""
        for (number, proof) in proofs.enumerated() {
            let path = "\(folder.path)/\(number).proof"
            try Data(proof).write(to: URL(filePath: path))
            list += "\(path)\t\(story.node.directory.genesis)\t0\t-\t-\n"
        }
        try Data(list.utf8).write(to: URL(filePath: folder.path + "/list"))
        let script = VerifierPython.repository.appending(
            path: "Tests/SecondVerifier/verify_proof.py")
        let output = Pipe()
        let process = Process()
        process.executableURL = URL(filePath: try #require(VerifierPython.path))
        process.arguments = [script.path, "--list", folder.path + "/list"]
        process.standardOutput = output
        try process.run()
        let said = output.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        return String(decoding: said, as: UTF8.self).split(separator: "\n").map(String.init)
    }
}

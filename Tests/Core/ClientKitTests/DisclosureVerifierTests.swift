import ClientKit
import Contracts
import FHIR
import Foundation
import LedgerCore
import TestSupport
import Testing

/// Both verifiers see the same disclosures, and say the same of each.
@Suite(.enabled(if: VerifierPython.isWanted, Comment(rawValue: VerifierPython.absence)))
struct DisclosureVerifierTests {
    private func verdicts(_ vectors: [DisclosedPrescription.Vector]) throws -> [String] {
        let folder = try SecondVerifier.Folder()
        for (number, vector) in vectors.enumerated() {
            try folder.add(
                ProofVector(
                    name: "\(number)", reason: nil, proof: vector.file, trust: vector.trust))
        }
        return try folder.verdicts()
    }

    @Test func disclosuresAreJudgedAlike() throws {
        let vectors = try DisclosedPrescription.vectors()
        let verdicts = try verdicts(vectors)
        try #require(verdicts.count == vectors.count)
        for (vector, second) in zip(vectors, verdicts) {
            #expect(second == vector.verdict, "\(vector.name), in Python")
        }
    }

    /// Proofs of versions that were committed to by their elements, with and without the content.
    @Test func openedElementsAreJudgedAlike() throws {
        let prescription = try DisclosedPrescription()
        let liar = try DisclosedPrescription(lines: ["a=1"])
        var closed = liar
        closed.proof.clearOpening()
        let cases = [
            (prescription, "holds"), (liar, "opening-mismatch"), (closed, "holds"),
        ].map {
            DisclosedPrescription.Vector(
                name: $1, verdict: $1, file: ProofFile.bytes($0.proof), trust: $0.trust)
        }
        #expect(try verdicts(cases) == cases.map(\.verdict))
    }

    @Test func elementsAreTakenUnderVersionTwoAlone() throws {
        var list = ProofVectorList()
        for version in UInt32(1)...2 {
            let ledger = try ProofLedger(memberCount: 1)
            let write = RecordsCommand.Write(
                record: Fresh.identifier(), previous: 0,
                commitment: Commitment(scheme: .elements, value: Fresh.digest()))
            try ledger.force(
                try ledger.entry(
                    command: RecordsCommand.bytes([write]),
                    intent: { $0.contractVersion = version }))
            try list.add(
                "elements-under-version-\(version)", version == 1 ? .subjectRefused : nil,
                on: ledger)
        }
        let folder = try SecondVerifier.Folder()
        for vector in list.vectors {
            #expect(vector.found == vector.verdict, "\(vector.name), in Swift")
            try folder.add(vector)
        }
        #expect(try folder.verdicts() == list.vectors.map(\.verdict))
    }

    /// Random changes under a digest of their own: the verifiers agree on the first that fails.
    @Test func alteredDisclosuresAreRefusedAlike() async throws {
        let prescription = try DisclosedPrescription()
        let body = Array(try prescription.disclosed().dropLast(Digest.size))
        var mutants = [(SeededCase, DisclosedPrescription.Vector)]()
        for await item in Soak.cases(usual: 300, long: 10_000) {
            var random = item.random
            // What comes after the proof.
            let start = body.count - 700
            let end = random.mutated(Array(body[start...]), changesMax: 2)
            let mutant = Array(body[..<start]) + end
            mutants.append(
                (
                    item,
                    .init(
                        name: "", verdict: "", file: mutant + Digest.sha256(mutant).bytes,
                        trust: prescription.trust)
                ))
        }
        let verdicts = try verdicts(mutants.map(\.1))
        try #require(verdicts.count == mutants.count)
        for ((item, vector), second) in zip(mutants, verdicts) {
            #expect(vector.found == second, "\(item)")
        }
    }

    /// Any part of any resource is the same text in both languages.
    @Test func partsAreJoinedAlike() throws {
        var random = SeededGenerator(announcing: #function)
        var lines = [[UInt8]]()
        _ = ElementLines.visit(Array(DisclosedPrescription.text.utf8)) { lines.append($0) }
        lines += [#"name[0].given[0]="A""#, #"name[0].given[3]="B""#, #"name[0]._given[1].id="x""#]
            .map { Array($0.utf8) }
        let parts = (0..<100).map { _ in
            lines.filter { _ in Bool.random(using: &random) }.shuffled(using: &random)
        }
        let expected = try parts.map { part in
            let elements = try part.map { try #require(ResourceElement(line: $0)) }
            return String(decoding: try #require(PartialResource(elements)).json, as: UTF8.self)
        }
        let script = """
            import sys
            sys.dont_write_bytecode = True
            sys.path.insert(0, sys.argv[1])
            import disclosures
            for part in sys.argv[2:]:
                found = [disclosures.element_of(line) for line in part.split("\\n") if line]
                print(disclosures.text_of(disclosures.resource_of(found)))
            """
        let texts = parts.map { part in
            part.map { String(decoding: $0, as: UTF8.self) }.joined(separator: "\n")
        }
        let folder = SecondVerifier.testsFolder.appending(path: "SecondVerifier").path
        let result = try SecondVerifier.run(
            "/usr/bin/env", ["python3", "-c", script, folder] + texts)
        #expect(result.exit == 0, "\(result.error)")
        #expect(result.output.split(separator: "\n").map(String.init) == expected)
    }
}

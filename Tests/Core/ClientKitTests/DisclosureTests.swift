import ClientKit
import Contracts
import FHIR
import Foundation
import LedgerCore
import StandardContracts
import TestSupport
import Testing

/// A part of a record holds by itself, and shows nothing of the rest.
@Suite struct DisclosureTests {
    private func verify(_ file: [UInt8], _ trust: [UInt8]) throws -> DisclosureReport {
        try DisclosureVerifier(trust: .genesis(trust), contracts: .standard).verify(file)
    }

    @Test func pharmacySeesThePrescriptionAndNotTheDiagnosis() throws {
        let prescription = try DisclosedPrescription()
        let file = try prescription.disclosed()
        let report = try verify(file, prescription.trust)
        #expect(
            String(decoding: report.resource, as: UTF8.self) == """
                {"resourceType":"MedicationRequest","authoredOn":"2026-02-01",\
                "dosageInstruction":[{"text":"one each morning"},{"text":"not at night"}],\
                "medicationCodeableConcept":{"text":"Acetylsalicylic acid 100 mg"}}
                """)
        #expect(report.shown == 5 && report.leaves == 16)
        #expect(report.proof.record == Identifier(prescription.proof.record)?.description)
        #expect(report.proof.author == "\(prescription.ledger.home.person)")
        for hidden in ["coronary", "Okafor", "Patient/1", "sequence", "active"] {
            #expect(Data(file).range(of: Data(hidden.utf8)) == nil, "\(hidden)")
        }
        // The secret would open all of it.
        #expect(Data(file).range(of: Data(prescription.secret.bytes)) == nil)
    }

    @Test func everyChangeIsRefusedByItsReason() throws {
        let vectors = try DisclosedPrescription.vectors()
        for vector in vectors { #expect(vector.found == vector.verdict, "\(vector.name)") }
        let shown = Set(vectors.map(\.verdict))
        for reason in DisclosureRefusal.Reason.allCases {
            #expect(shown.contains(reason.rawValue), "\(reason.rawValue) has no vector")
        }
    }

    @Test func noByteCanBeAltered() throws {
        let prescription = try DisclosedPrescription()
        let file = try prescription.disclosed()
        for place in stride(from: 0, to: file.count, by: 11) {
            var altered = file
            altered[place] ^= 4
            #expect(throws: DisclosureRefusal.self) { try verify(altered, prescription.trust) }
        }
        #expect(throws: DisclosureRefusal.self) { try verify(file + [0], prescription.trust) }
        #expect(throws: DisclosureRefusal.self) { try verify([], prescription.trust) }
    }

    /// Whoever has a disclosure may show less of it, and nothing else.
    @Test func anythingShownWasStamped() async throws {
        let prescription = try DisclosedPrescription()
        let file = try prescription.disclosed()
        let body = Array(file.dropLast(Digest.size))
        let resource = try verify(file, prescription.trust).resource
        for await item in Soak.cases(usual: 300, long: 20_000) {
            var random = item.random
            let mutant = random.mutated(body, changesMax: 2)
            let found = try? verify(mutant + Digest.sha256(mutant).bytes, prescription.trust)
            #expect(found == nil || found?.resource == resource, "\(item)")
        }
    }

    @Test func whatCannotBeDisclosedSaysWhy() throws {
        let whole = try DisclosedPrescription(scheme: .bytes)
        #expect(throws: DisclosureMaker.Problem.notByElements) { try whole.disclosed() }
        let prescription = try DisclosedPrescription()
        var closed = prescription.proof
        closed.clearOpening()
        #expect(throws: DisclosureMaker.Problem.notOpened) {
            try DisclosureMaker.make(proof: ProofFile.bytes(closed), only: ["status"])
        }
        var other = prescription.proof
        other.opening.content[30] ^= 1
        #expect(throws: DisclosureMaker.Problem.notOpened) {
            try DisclosureMaker.make(proof: ProofFile.bytes(other), only: ["status"])
        }
        do {
            _ = try prescription.disclosed(["status", "dosageInstruction[7]"])
            Issue.record("there are not so many")
        } catch DisclosureMaker.Problem.selection(let problem) {
            #expect(problem.message.contains("dosageInstruction[7]"))
        }
    }

    /// Both kinds of commitment open in a proof with its content, and to nothing else.
    @Test(arguments: [Commitment.Scheme.bytes, .elements])
    func wholeContentHoldsUnderBothSchemes(_ scheme: Commitment.Scheme) throws {
        let prescription = try DisclosedPrescription(scheme: scheme)
        let verifier = ProofVerifier(trust: .genesis(prescription.trust), contracts: .standard)
        let report = try verifier.verify(ProofFile.bytes(prescription.proof))
        #expect(report.content == prescription.content)
        // Also white space is as it was sent.
        for change in [
            { $0.replace("\n", with: " ") }, { $0.replace("100 mg", with: "500 mg") },
        ] as [(inout String) -> Void] {
            var text = DisclosedPrescription.text
            change(&text)
            var proof = prescription.proof
            proof.opening.content = Array(text.utf8).field
            #expect { try verifier.verify(ProofFile.bytes(proof)) } throws: { error in
                (error as? ProofRefusal)?.reason == .openingMismatch
            }
        }
    }

    /// An author who commits to other elements than the content has can open neither as a whole.
    @Test func contentAndElementsCannotDiffer() throws {
        let liar = try DisclosedPrescription(lines: [#"resourceType="MedicationRequest""#, "a=1"])
        #expect {
            try ProofVerifier(trust: .genesis(liar.trust), contracts: .standard).verify(
                ProofFile.bytes(liar.proof))
        } throws: { error in
            (error as? ProofRefusal)?.reason == .openingMismatch
        }
        #expect(throws: DisclosureMaker.Problem.notOpened) { try liar.disclosed(["a"]) }
    }

    @Test func everyReasonIsInThePage() throws {
        let page = try String(
            contentsOf: SecondVerifier.testsFolder.deletingLastPathComponent()
                .appending(path: "docs/reference/proof-format.md"), encoding: .utf8)
        for reason in DisclosureRefusal.Reason.allCases {
            #expect(page.contains("| `\(reason.rawValue)` |"), "\(reason.rawValue)")
        }
    }
}

import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
@testable import NodeTestSupport
@testable import RecordStore
import TestSupport
import Testing

/// What the ledger tells of whose records they are, to whoever has all of it.
/// docs/design/testing.md has the numbers.
@Suite("Records of one patient on the ledger", .features) struct LinkageTests {
    /// Over a year of 10,000 patients: at chance, within the interval in which 95 of 100 such
    /// attacks lie. The same attack finds a pseudonym. The year is the same each time.
    @Test func writesOfOnePatientAreNotLinked() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        var random = SeededGenerator(seed: 0x11_4b)
        let year = try LinkageYear(node.node.records.committer, using: &random)
        try await node.stop()

        let attack = LinkageAttack(year)
        let plain = attack.run(.plain)
        #expect(abs(Double(plain.right) - plain.chance) < 1.96 * plain.spread, "\(plain)")
        // Of 250 patients each: a pseudonym, versions of one record, and a third by their habits.
        let pseudonym = attack.run(.pseudonym)
        #expect(pseudonym.right > 225, "\(pseudonym)")
        let updates = attack.run(.updates)
        #expect(updates.right > 225, "\(updates)")
        let habits = attack.run(.habits)
        #expect((65...110).contains(habits.right), "\(habits)")

        // A patient who stamps is the same each time, and near the write of their visit.
        let consents = attack.run(.consents, consents: true)
        #expect(consents.right > 225, "\(consents)")
        #expect((0.55...0.65).contains(year.consentsAfterOwnWrite), "\(year.consentsAfterOwnWrite)")
        let soon = year.readsAfterOwnWrite(withinMs: 300_000, using: &random)
        let later = year.readsAfterOwnWrite(withinMs: 1_200_000, using: &random)
        #expect((0.57...0.64).contains(soon) && (0.2...0.26).contains(later), "\(soon), \(later)")
    }

    /// What a node writes about one patient has nothing in common that it does not share with what
    /// it writes about another one.
    @Test func aNodeWritesNoPseudonym() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        var written: [[UnverifiedTransaction]] = [[], []]
        var patients: [String] = []
        for name in ["Okafor", "Lindqv"] {
            let patient = try await node.node.records.create(
                type: "Patient", body: TestNode.patient(name), node.request())
            patients.append(try #require(patient.row).fhirID)
        }
        for number in 0..<6 {
            let patient = patients[number % 2]
            let body = """
                {"resourceType":"Observation","status":"final","code":{"text":"\(number)"},\
                "subject":{"reference":"Patient/\(patient)"}}
                """
            // As by an application that has a token for each patient.
            let request = node.request(evidence: .sha256(Array(patient.utf8)))
            let outcome = try await node.node.records.create(
                type: "Observation", body: Array(body.utf8), request)
            let id = try #require(outcome.receipt).transaction
            let found = try #require(try node.node.reader.transaction(id))
            written[number % 2].append(found.transaction)
        }
        try await node.stop()

        /// Values that all of one patient's have, and none of the other's.
        func telling(_ bytes: (UnverifiedTransaction, Int) throws -> [UInt8]) rethrows -> [Int] {
            let values = try written.enumerated().map { patient, transactions in
                try transactions.map { Set(WireValues.of(try bytes($0, patient))) }
            }
            return [0, 1].map { patient in
                let all = values[patient].dropFirst().reduce(values[patient][0]) {
                    $0.intersection($1)
                }
                return all.subtracting(values[1 - patient].reduce([]) { $0.union($1) }).count
            }
        }
        #expect(telling { transaction, _ in transaction.bytes } == [0, 0])
        let pseudonyms = patients.map { Digest.sha256(Array($0.utf8)) }
        let planted = try telling { transaction, patient in
            var intent = transaction.intent
            intent.nonce = try #require(Identifier(pseudonyms[patient].bytes.prefix(16)))
            return intent.bytes
        }
        #expect(planted.allSatisfy { $0 > 0 })
    }
}

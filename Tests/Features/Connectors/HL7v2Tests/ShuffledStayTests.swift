import FHIR
import Foundation
import HL7v2Parser
import LedgerCore
@testable import NodeTestSupport
import TestSupport
import Testing

@Suite(.features) struct ShuffledStayTests {
    @Test func aStayEndsTheSameInAnyOrder() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let doctor = network.members[0].administrator
            let sender = try await doctor.member.enrol(.laboratoryTechnician)
            try await Feed.with(doctor.member.node, sender.mllp) { feed in
                func record(_ stay: HospitalStay, _ messages: [String]) async throws -> [String] {
                    _ = try await feed.exchange(messages.map { MLLPFramer.framed(Array($0.utf8)) })
                    return try await stay.record { Data(try await doctor.get($0).text.utf8) }
                }
                let first = HospitalStay(number: -1)
                let second = HospitalStay(number: -2)
                let expected = try await record(first, first.messages)
                try await requireRight(doctor)
                #expect(expected.count == 23)
                #expect(
                    Array(
                        try await record(second, second.messages.reversed()).difference(
                            from: expected)) == [])
                for await one in Soak.cases(usual: 2, long: 2_000, pinned: 1, seconds: 100) {
                    var random = one.random
                    let stay = HospitalStay(number: one.number)
                    let changes = Array(
                        try await record(stay, stay.shuffled(using: &random)).difference(
                            from: expected))
                    try #require(changes == [], "\(one)")
                }
            }
        }
    }

    private func requireRight(_ doctor: TestPerson) async throws {
        for (query, path, expected) in [
            (
                "Observation?status=final,corrected", "valueQuantity.value",
                ["140", "38", "4.1", "95"]
            ),
            ("Observation?status=cancelled", "valueQuantity.value", ["950"]),
            ("MedicationRequest", "status", ["stopped"]),
            ("Encounter?status=finished", "location.location.display", ["W1"]),
            ("AllergyIntolerance?clinical-status=active", "code.coding.code", ["PENICILLIN"]),
            ("Condition?verification-status:not=entered-in-error", "code.coding.code", ["K21.9"]),
            ("Coverage?status=active", "payor.display", ["Birch"]),
            ("DocumentReference?status=current", "identifier.value", ["D2"]),
            ("Patient?address-city=Newtown", "telecom.value", ["555-0100"]),
        ] {
            #expect(
                try await doctor.find(query).compactMap { $0.at(path) }.sorted() == expected,
                "\(query)")
        }
    }
}

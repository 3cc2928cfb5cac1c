import AccessAudit
import AccessPolicy
import Contracts
import FeatureKit
import Foundation
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import Proofs
@testable import RecordStore
import TestSupport
import Testing

@Suite("Whose record it is does not depend on what arrives first", .features)
struct PatientOrderTests {
    private static func weight(_ kg: Int, of patient: String, id: String = "") -> [UInt8] {
        let own = id.isEmpty ? "" : #""id":"\#(id)","#
        return Array(
            #"""
            {"resourceType":"Observation",\#(own)"status":"final","code":{"text":"Weight"},
            "subject":{"reference":"Patient/\#(patient)"},"valueQuantity":{"value":\#(kg)}}
            """#.utf8)
    }

    private static func person(_ id: String) -> [UInt8] {
        Array(#"{"resourceType":"Patient","id":"\#(id)","name":[{"family":"\#(id)"}]}"#.utf8)
    }

    /// What the console finds in a patient's compartment, as kilograms.
    private func weights(_ node: TestNode, _ id: String) async throws -> Set<String> {
        let reader = try node.node.access.reader(
            AccessRequest(node.caller, purpose: .treat, workstation: "test"),
            node.node.access.trail(), node.node.records)
        let patient = try await reader.read(type: "Patient", id: id).row
        let rows = try reader.compartment(patient.record).versions(type: "Observation")
        var weights = Set<String>()
        for row in rows {
            let content = try await reader.opened(row).content
            weights.insert(String(decoding: content, as: UTF8.self))
        }
        return weights
    }

    @Test func recordWrittenBeforeItsPatientIsLinkedToThem() async throws {
        let folder = try TestFolder()
        var node = try await TestNode(folder.path)
        for kg in [60, 61] {
            _ = try await node.node.records.create(
                type: "Observation", body: Self.weight(kg, of: "ada"), node.request())
        }
        // A restart between them changes nothing.
        try await node.stop()
        node = try await TestNode(folder.path)
        for id in ["ada", "ben"] {
            _ = try await node.node.records.update(
                type: "Patient", id: id, body: Self.person(id), node.request())
        }
        _ = try await node.node.records.create(
            type: "Observation", body: Self.weight(62, of: "ada"), node.request())
        #expect(try await weights(node, "ada").count == 3)
        #expect(try await weights(node, "ben").isEmpty)
        try await node.stop()
        #expect(try await DataVerifier(node.directory).run().findings == [])
    }

    /// An earlier release stored a Task without its patient.
    @Test func indexRebuildAssignsOldRecordsToTheirPatient() async throws {
        let folder = try TestFolder()
        var node = try await TestNode(folder.path)
        _ = try await node.node.records.update(
            type: "Patient", id: "ada", body: Self.person("ada"), node.request())
        let records = node.node.records
        let planner = try records.planner(node.request())
        let task = try records.parse(
            Array(
                #"""
                {"resourceType":"Task","status":"requested","intent":"order",
                "for":{"reference":"Patient/ada"}}
                """#.utf8))
        let target = try planner.createTarget(type: "Task", ifNoneExist: nil, position: 0)
        var write = planner.write(target, resource: task, references: [])
        try await records.finish(&write, planner)
        let patient = try #require(write.sidecar.patient)
        write.sidecar.patient = nil
        _ = try await records.committer.commit(
            [write], intentBytes: records.committer.intentBytes([write], node.request()),
            stamps: [], caller: node.caller, idempotency: nil)
        try await node.stop()

        try FileManager.default.removeItem(atPath: node.directory.index)
        node = try await TestNode(folder.path)
        #expect(try node.node.records.index.subject(of: write.record) == patient)
        try await node.stop()
        #expect(try await DataVerifier(node.directory).run().findings == [])
    }

    /// Patients and their records are written concurrently, in random order.
    @Test func concurrentWritesLinkRecordsToTheirPatients() async throws {
        var random = SeededGenerator(announcing: #function)
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        let people = (0..<8).map { "person-\($0)" }
        var writes: [(type: String, id: String, body: [UInt8])] = []
        for person in people {
            writes.append(("Patient", person, Self.person(person)))
            for kg in 50..<54 {
                let id = "\(person)-\(kg)"
                writes.append(("Observation", id, Self.weight(kg, of: person, id: id)))
            }
        }
        writes.shuffle(using: &random)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for write in writes {
                group.addTask {
                    _ = try await node.node.records.update(
                        type: write.type, id: write.id, body: write.body, node.request())
                }
            }
            try await group.waitForAll()
        }
        for person in people { #expect(try await weights(node, person).count == 4, "\(person)") }
        try await node.stop()
        #expect(try await DataVerifier(node.directory).run().findings == [])
    }
}

import CairnKit
import TestSupport
import Testing

@testable import NodeTestSupport

@Suite(.features) struct FillListTests {
    @Test func theListHasEveryOpenPrescriptionAndItsTotal() async throws {
        for await item in Soak.cases(usual: 1, long: 5) {
            try await PrescriptionStage.with([]) { stage in
                var random = item.random
                var open = Set((0..<Int.random(in: 103...108, using: &random)).map { "o\($0)" })
                try await prescribe(open.sorted(), "active", stage)
                let closed = (0..<Soak.times(50, long: 600)).map { "c\($0)" }
                try await prescribe(closed, "completed", stage)
                try await expect(open, stage)

                // These changes meet a list that nobody has read since the start.
                try await stage.net.restart(stage.net[0])
                let some = open.sorted().shuffled(using: &random)
                try await prescribe([some[0]], "stopped", stage)
                let fill = try await stage.pharmacists[0].ask(
                    "dispense", ["prescription": "MedicationRequest/\(some[1])", "quantity": "10"])
                try #require(fill.status == 201, "\(fill.text)")
                open.subtract(some.prefix(2))
                try await expect(open, stage)

                // After a start, the node no longer knows whose fill that was.
                try await stage.net.restart(stage.net[0])
                _ = try await stage.pharmacists[0].ask(
                    "undo", ["dispense": try fill.json.at("dispense") ?? ""])
                try await stage.pharmacists[0].wait("/home", for: "Show all \(open.count + 1)")
                try await expect(open.union([some[1]]), stage)
            }
        }
    }

    @Test func aPrescriptionReturnsWithItsAuthorsRole() async throws {
        try await PrescriptionStage.with([]) { stage in
            let site = stage.net[0]
            func total() async throws -> Int? {
                try await stage.pharmacists[0].get("/api/v1/prescriptions/worklist")
                    .json["total"]?.integer
            }
            try await prescribe(["o"], "active", stage)
            #expect(try await total() == 1)
            let role = Role.practitioner.rawValue
            let revoking = PeopleCommand.revokeRole(person: stage.doctor.id, role: role)
            try await site.administrator.stamp("people", revoking.bytes)
            try await stage.net.restart(site)
            #expect(try await total() == 0)
            let granting = PeopleCommand.grantRole(person: stage.doctor.id, role: role)
            try await site.administrator.stamp("people", granting.bytes)
            #expect(try await total() == 1)
        }
    }

    @Test func theTotalLeavesOutEachPatientWhoObjects() async throws {
        try await PrescriptionStage.with([]) { stage in
            let node = stage.net[0].node
            let pharmacist = stage.pharmacists[0]
            try await prescribe(["a", "b", "c"], "active", stage)
            let whom = AccessRule.Provision(.people([pharmacist.id]))
            let rule = AccessRule(.objection, source: .sha256([1]), whom)
            let subject = try node.subject(ofPatient: "pb")
            try node.access.rules.put([rule], from: rule.source, about: subject)
            let list = try await pharmacist.get("/api/v1/prescriptions/worklist").json
            #expect(list["total"]?.integer == 2 && list.items("prescriptions").count == 2)
        }
    }

    private func prescribe(_ ids: [String], _ status: String, _ stage: PrescriptionStage)
        async throws
    {
        let entries = ids.map { id in
            """
            {"request":{"method":"PUT","url":"MedicationRequest/\(id)"},"resource":{
            "resourceType":"MedicationRequest","id":"\(id)","status":"\(status)","intent":"order",
            "subject":{"reference":"Patient/p\(id)"},
            "medicationCodeableConcept":{"text":"Amoxicillin 500 mg capsule"},
            "dosageInstruction":[{"text":"One at night"}],
            "dispenseRequest":{"quantity":{"value":10,"unit":"capsules"}}}},
            {"request":{"method":"PUT","url":"Patient/p\(id)"},"resource":{
            "resourceType":"Patient","id":"p\(id)","birthDate":"1970-01-02"}}
            """
        }
        for first in stride(from: 0, to: entries.count, by: 150) {
            let some = entries[first...].prefix(150).joined(separator: ",")
            let reply = try await stage.doctor.post(
                "/fhir", json: #"{"resourceType":"Bundle","type":"transaction","entry":[\#(some)]}"#
            )
            try #require(reply.status == 200, "\(reply.text)")
        }
    }

    private func expect(_ open: Set<String>, _ stage: PrescriptionStage) async throws {
        var listed = [String]()
        for page in 1...2 {
            let list = try await stage.pharmacists[0]
                .get("/api/v1/prescriptions/worklist?page=\(page)").json
            #expect(list["total"]?.integer == open.count && list["has_more"]?.bool == (page == 1))
            listed += list.items("prescriptions").compactMap { $0.at("prescription") }
        }
        #expect(listed.sorted() == open.map { "MedicationRequest/\($0)" }.sorted())
    }
}

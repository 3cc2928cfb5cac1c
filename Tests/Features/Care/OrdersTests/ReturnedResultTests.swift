import AccessPolicy
import ClientKit
import Contracts
import FeatureKit
import LedgerCore
import TestSupport
import Testing

@testable import NodeTestSupport
@testable import Orders

/// What another member answers to an order does not depend on the doctor who ordered it.
@Suite(.features) struct ReturnedResultTests {
    private static let potassium =
        #","status":"final","code":{"coding":[{"system":"http://loinc.org","code":"2823-3"}]}"#

    private static func value(_ number: Double, of patient: String) -> String {
        potassium + #","subject":{"reference":"Patient/\#(patient)"},"#
            + #""valueQuantity":{"value":\#(number),"unit":"mmol/L"}"#
    }

    /// Orders a test at the clinic, which reports it under a Patient of its own.
    private func report(
        _ number: Double, to doctor: TestPerson, _ stage: OrderStage, labelled label: String = ""
    ) async throws -> (order: String, result: String) {
        let technician = try await stage.clinic.staff(.laboratoryTechnician, "De Wit")
        try await stage.clinic.put("Patient", "own", #","birthDate":"1970-01-02""#)
        try await doctor.wait("/patients/41?write=test", for: "value=\"\(stage.clinic.id)")
        let placed = try await doctor.order("24321-2", at: stage.clinic)
        let order = try #require(placed.location, "\(placed.text)")
        try await technician.wait("/worklist", for: order)
        let basedOn = #","basedOn":[{"reference":"ServiceRequest/\#(order.suffix(32))"}]"#
        let result = try await stage.clinic.put(
            "Observation", "k", Self.value(number, of: "own") + basedOn + label)
        try await doctor.wait("/fhir/Observation?patient=41", for: "\(result)")
        return (order, "/fhir/Observation/\(result)")
    }

    /// Under whatever policies and consents, colleagues read it just as they read a local twin.
    @Test func aResultIsReadAsTheChartIs() async throws {
        var random = SeededGenerator(announcing: #function)
        try await OrderStage.with { stage in
            let site = stage.hospital
            let ada = try await site.enrolPatient("41", #","birthDate":"1970-01-02""#)
            let doctor = try await site.staff(.practitioner, "Dr. Solberg")
            let officer = try await site.enrol(.privacyOfficer)
            var readers = [ada, officer]
            for role in [Role.practitioner, .nurse, .pharmacist, .registrationClerk] {
                readers.append(try await site.enrol(role))
            }
            let label =
                #","meta":{"security":[{"code":"HIV","#
                + #""system":"http://terminology.hl7.org/CodeSystem/v3-ActCode"}]}"#
            let (_, result) = try await report(4, to: doctor, stage, labelled: label)
            try await site.put("Observation", "twin", Self.value(4, of: "41") + label)
            var seen: Set<Int> = []
            for step in 0..<10 {
                for reader in readers {
                    let status = try await reader.get("/fhir/Observation/twin").status
                    #expect(try await reader.get(result).status == status, "step \(step)")
                    seen.insert(status)
                }
                #expect(try await doctor.get(result).status == 200)
                try await officer.setPolicy(
                    treatingOnly: Bool.random(using: &random),
                    restricting: Bool.random(using: &random) ? .all : .none)
                let actor = readers[Int.random(in: 2...4, using: &random)].id
                try await ada.consent(
                    about: "41",
                    #""type":"\#(step == 6 ? "deny" : "permit")","actor":[{"reference":"#
                        + #"{"identifier":{"system":"urn:cairn:person","value":"\#(actor)"}}}]"#
                        + (step % 3 == 1 ? Self.coversHIV : ""))
            }
            #expect(seen.isSuperset(of: [200, 404]))
        }
    }

    private static let coversHIV =
        #","securityLabel":[{"system":"http://terminology.hl7.org/CodeSystem/v3-ActCode","#
        + #""code":"HIV"},{"system":"http://terminology.hl7.org/CodeSystem/v3-Confidentiality","#
        + #""code":"N"}]"#

    @Test(arguments: [(4, true), (6.9, true), (6.9, false)] as [(Double, Bool)])
    func aResultReachesADoctorWhoIsThere(number: Double, hasLeft: Bool) async throws {
        try await OrderStage.with { stage in
            let site = stage.hospital
            let doctor = try await site.staff(.practitioner, "Dr. Solberg")
            let colleague = try await site.staff(.practitioner, "Dr. Okafor")
            let (order, _) = try await report(number, to: doctor, stage)
            #expect(try await !colleague.get("/home").shows(order))
            if hasLeft {
                let leave = PeopleCommand.leave(person: doctor.id, reason: "left")
                try await site.administrator.stamp("people", leave.bytes, version: leave.version)
            } else {
                try await stage.network.pass(ms: 31 * 60_000)
            }
            try await colleague.wait("/home", for: order)
            let isCritical = number > 6
            #expect(try await colleague.get("/inbox").shows("critical result") == isCritical)
            let mailed = try await site.node.resultNotices.takeUrgentRecipients(
                atMs: site.node.access.clock())
            #expect(mailed.contains(colleague.id) == isCritical)
            let seen = try await colleague.get(order).value("seen")
            try await colleague.save(order + "/acknowledge", ["seen": seen])
            #expect(try await !colleague.get("/home").shows(order))
        }
    }
}

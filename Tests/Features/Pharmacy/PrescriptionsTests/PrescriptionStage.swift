import FHIR
import FeatureKit
import Foundation
import LedgerCore
import NodeSupport
import Testing

@testable import NodeTestSupport
@testable import Prescriptions

/// A hospital with a doctor and a patient, and a pharmacist at every member.
struct PrescriptionStage {
    let net: TestNetwork
    let doctor, patient: TestPerson
    /// By member; the first is the hospital's own.
    let pharmacists: [TestPerson]

    static func with(_ pharmacies: [String], _ body: (PrescriptionStage) async throws -> Void)
        async throws
    {
        try await TestNetwork.with(["Hospital"] + pharmacies) { net in
            let doctor = try await net[0].enrol(.practitioner, name: "Dr Okafor")
            let patient = try await net[0].enrolPatient(
                "41", #","name":[{"family":"Castellanos"}],"birthDate":"1980-05-17""#)
            var pharmacists: [TestPerson] = []
            for member in net.members {
                pharmacists.append(try await member.enrol(.pharmacist, name: "Ada"))
            }
            try await net.agree()
            try await body(
                PrescriptionStage(
                    net: net, doctor: doctor, patient: patient, pharmacists: pharmacists))
        }
    }

    /// Writes a MedicationRequest through the FHIR API.
    func write(
        _ id: String, _ request: String? = #""quantity":{"value":30,"unit":"capsules"}"#,
        status: String = "active", by author: TestPerson? = nil
    ) async throws {
        let reply = try await (author ?? doctor).put(
            "/fhir/MedicationRequest/\(id)",
            json: """
                {"resourceType":"MedicationRequest","id":"\(id)","status":"\(status)",
                "intent":"order","subject":{"reference":"Patient/41"},
                "medicationCodeableConcept":{"text":"Amoxicillin 500 mg <img src=x>"},
                "reasonCode":[{"text":"Otitis"}],"note":[{"text":"Otitis again"}],
                "dosageInstruction":[{"text":"One at night",
                "asNeededCodeableConcept":{"text":"Otitis"}}]
                \(request.map { #","dispenseRequest":{\#($0)}"# } ?? "")}
                """)
        try #require((200...201).contains(reply.status), "\(reply.text)")
    }

    func prescribe(_ id: String, _ request: String = #""quantity":{"value":30,"unit":"capsules"}"#)
        async throws -> String
    {
        try await write(id, request)
        let reply = try await doctor.ask("token", ["prescription": "MedicationRequest/\(id)"])
        return try #require(try reply.json.at("token"), "\(reply.text)")
    }
}

extension TestPerson {
    func ask(_ action: String, _ body: [String: String], key: String? = nil) async throws
        -> TestReply
    {
        try await post(
            "/api/v1/prescriptions/\(action)",
            json: String(decoding: try JSONEncoder().encode(body), as: UTF8.self),
            headers: key.map { ["Idempotency-Key": $0] } ?? [:])
    }

    func dispense(_ token: String, _ quantity: String, pack: String? = nil, key: String? = nil)
        async throws -> TestReply
    {
        var body = ["token": token, "quantity": quantity]
        body["pack"] = pack
        return try await ask("dispense", body, key: key)
    }
}

extension TestMember {
    var pharmacy: Pharmacy { node.services[Pharmacy.self] }
}

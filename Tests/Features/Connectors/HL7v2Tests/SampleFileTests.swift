import FHIR
import Foundation
import HL7v2Parser
@testable import NodeTestSupport
import TestSupport
import Testing

/// The sample messages of Microsoft's FHIR Converter, in the order of their names.
@Suite(.features) struct HL7SampleFileTests {
    /// For each file the patient's number, a search among their records, and a value found.
    private static let expected:
        [String: (number: String, query: String, path: String, value: String)] = [
            "ADT-A01-01": ("PATID1234", "AllergyIntolerance", "code.text", "PENICILLIN"),
            "ADT-A03-01": (
                "PATID1234", "Encounter?status=finished", "period.end", "2015-02-09T11:34:19+01:10"
            ),
            "ADT-A04-01": ("PATID1234", "Procedure", "code.coding.code", "76164006"),
            "ADT-A08-01": (
                "PATID1234", "Condition", "code.coding.system", "http://snomed.info/sct"
            ),
            "ADT-A28-01": (
                "PATID1234", "Coverage", "payor.display", "Blue Cross Blue Shield of Texas"
            ),
            "ADT-A40-01": ("56789", "Provenance", "activity.coding.code", "hl7v2"),
            "ADT01-23": (
                "10006579", "Encounter?class=IMP", "participant.individual.display", "WALT DISNEY"
            ),
            "BAR-P01-01": ("PATID1234", "DocumentReference", "type.text", "HL7 v2 message BAR P01"),
            "DFT-P03-01": ("PATID1234", "ChargeItem", "status", "billable"),
            "IZ_1_1.1_Admin_Child_Max_Message": (
                "D26376273", "Immunization?vaccine-code=140", "lotNumber", "Z0860BB"
            ),
            "LAB-ORU-1": (
                "10006579", "Observation?code=11273-0&status=preliminary", "valueQuantity.value",
                "4.06"
            ),
            "MDM-T02-01": ("987654321", "DocumentReference", "docStatus", "final"),
            "OMG-O19-01": ("PATID1234", "ServiceRequest?code=57698-3", "status", "on-hold"),
            "OML-O21-01": ("PATID1234", "ServiceRequest?code=57698-3", "priority", "routine"),
            "ORM-O01-01": ("PATID1234", "ServiceRequest?code=24725-4", "status", "active"),
            "ORU-R01-01": (
                "14", "Observation?code=625-4", "valueCodeableConcept.coding.code", "27268008"
            ),
            "OUL-R22-01": (
                "00000-0000000", "DiagnosticReport?code=SCAN", "presentedForm.contentType",
                "image/jpeg"
            ),
            "RDE-O11-01": (
                "PATID1234", "MedicationRequest?code=0143963401", "dispenseRequest.quantity.value",
                "3"
            ),
            "RDS-O13-01": ("PATID1234", "MedicationDispense", "quantity.value", "10"),
            "REF-I12-01": (
                "PATID1234", "ServiceRequest?identifier=226839", "performer.display",
                "DR PAUL McWILLIAMS"
            ),
            "SIU-S12-01": (
                "PATID1234", "Appointment?status=booked", "start", "2021-09-24T09:30:00+02:15"
            ),
            "VXU-V04-01": (
                "PATID1234", "Immunization?vaccine-code=49281021588", "doseQuantity.value", "0.5"
            ),
        ]

    @Test(.enabled(if: SharedData.isPresent, "\(SharedData.absence)"))
    func everyFileLandsOnItsPatient() async throws {
        let folder = try #require(SharedData.root).appending(path: "hl7v2")
        let names = try FileManager.default.contentsOfDirectory(atPath: folder.path).sorted()
        try await TestNetwork.with(["Hospital"]) { network in
            let doctor = network.members[0].administrator
            for name in names {
                let reply = try await doctor.send(
                    "POST", "/api/v1/imports?option=processing=P,T",
                    body: try SharedData.bytes(folder.appending(path: name)),
                    type: "application/octet-stream")
                #expect(reply.text.contains(#""status":"stored""#), "\(name): \(reply.text)")
                guard let (number, query, path, value) = Self.expected[String(name.dropLast(4))]
                else { continue }
                let search =
                    query + (query.contains("?") ? "&" : "?") + "patient.identifier=\(number)"
                let found = try await doctor.find(search).map { $0.at(path) }
                #expect(found.contains(value), "\(name): \(found)")
            }
        }
    }
}

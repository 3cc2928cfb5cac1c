import ClientKit
import FeatureKit
import LedgerCore
@testable import NodeTestSupport
import RecordStore
import Testing

@Suite(.features) struct MovedVersionTests {
    @Test func theOutcomeListsVersionsThatAnUpdateLeftBehind() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let hospital = network[0]
            let officer = try await hospital.enrol(.privacyOfficer)
            for id in ["ada", "ben", "cy"] { try await hospital.put("Patient", id) }
            for (id, code, patients) in [
                ("plain", "Asthma", ["ada", "ben"]), ("sensitive", "HIV", ["ada", "ben"]),
                ("back", "Gout", ["ada", "ben", "ada"]), ("never", "Acne", ["cy", "cy"]),
            ] {
                for (version, patient) in patients.enumerated() {
                    try await hospital.put(
                        "Condition", id,
                        #","code":{"text":"\#(code) \#(version)"},"#
                            + #""subject":{"reference":"Patient/\#(patient)"}"#)
                }
            }
            try await hospital.put(
                "Appointment", "joint",
                #","status":"proposed","participant":["#
                    + #"{"actor":{"reference":"Patient/ben"},"status":"accepted"},"#
                    + #"{"actor":{"reference":"Patient/cy"},"status":"accepted"}]"#)
            let joint = try hospital.node.records.row(named: "Appointment/joint", type: nil)
            func outcome(ofErasing patient: String) async throws -> String {
                let rows = try await hospital.node.records.erasure.scope(.subject(patient))
                let act = ErasureContractCommand.request(
                    records: rows.map(\.record), ground: "unlawful", reason: "checked")
                let id = try await officer.stamp("erasure", act.bytes)
                try await officer.wait("/erasures/\(id)", for: "Download the certificate")
                return try await officer.page("/api/v1/erasures/\(id)/outcome")
            }
            #expect(try await outcome(ofErasing: "ada").contains("versions of 2 moved records"))
            let second = try await outcome(ofErasing: "cy")
            #expect(!second.contains("earlier versions"))
            #expect(second.contains("cairn erase \(joint.record)"))
        }
    }
}

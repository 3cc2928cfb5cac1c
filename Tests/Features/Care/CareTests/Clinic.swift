import CairnKit
@testable import NodeTestSupport
import Testing

/// One member with its staff, and Patient/41 with her account.
struct Clinic {
    let network: TestNetwork
    let site: TestMember
    let doctor, nurse, clerk, patient: TestPerson

    static func with(_ body: @escaping @Sendable (Clinic) async throws -> Void) async throws {
        try await TestNetwork.with(["Clinic"]) { net in
            let site = net[0]
            try await body(
                Clinic(
                    network: net, site: site, doctor: site.enrol(.practitioner, name: "Dr. Osei"),
                    nurse: site.enrol(.nurse), clerk: site.enrol(.registrationClerk),
                    patient: site.enrolPatient(
                        "41", #","name":[{"family":"Reed"}],"birthDate":"1980-02-03""#)))
        }
    }

    /// The path of a new visit.
    func visit() async throws -> String {
        try await nurse.save(
            "/care/patients/41/visit",
            [
                "class": "AMB", "clinician": "\(doctor.id)", "time": moment(inMinutes: -9),
                "reason": "Wheeze",
            ])
        return "/care/visits/\(try await doctor.id(of: "Encounter?status=arrived"))"
    }
}

extension TestReply {
    /// What a form passes on in hidden fields, with more values.
    func passingOn(_ values: [String: String]) -> [String: String] {
        let hidden = text.split(separator: "<").filter { $0.hasPrefix(#"input type="hidden""#) }.map
        { $0.split(separator: "\"", omittingEmptySubsequences: false) }
        return values.merging(hidden.map { (String($0[3]), String($0[5])) }) { own, _ in own }
    }
}

import FHIR
import FeatureKit
import Identity
import LedgerCore
import Testing

@testable import NodeTestSupport

/// A chart names the other members that know a patient only where that tells of no illness.
@Suite("Where a patient is known", .features, .timeLimit(.minutes(5)))
struct WhereaboutsTests {
    private static func register(_ name: String, at member: TestMember, _ codes: String...)
        async throws
    {
        try await member.put(
            "Patient", name,
            #","name":[{"family":"Okafor","given":["\#(name)"]}],"birthDate":"1961-04-12""#)
        for code in codes {
            try await member.put(
                "Condition", name + code,
                #","subject":{"reference":"Patient/\#(name)"},"code":{"coding":"#
                    + #"[{"system":"http://hl7.org/fhir/sid/icd-10","code":"\#(code)"}]}"#)
        }
    }

    @Test func onlyAnAccessRequestFindsConfidentialCare() async throws {
        try await TestNetwork.$hasDefaultRules.withValue(true) {
            try await TestNetwork.with(["Hospital", "Riverside", "Addiction Clinic"]) {
                try await check($0)
            }
        }
    }

    private func check(_ network: TestNetwork) async throws {
        let hospital = network[0]
        let riverside = network[1]
        let doctor = try await hospital.enrol(.practitioner)
        try await Self.register("Plain", at: riverside, "I10")
        try await Self.register("Mixed", at: riverside, "I10", "F11.2")
        try await Self.register("Only", at: riverside, "F11.2")
        try await Self.register("Worded", at: riverside)
        try await riverside.put(
            "Condition", "worded",
            #","subject":{"reference":"Patient/Worded"},"code":{"text":"Entzug seit Mai"}"#)
        try await Self.register("Seen", at: riverside)
        try await riverside.put(
            "Encounter", "first",
            #","subject":{"reference":"Patient/Seen"},"status":"finished","class":{"code":"AMB"}"#)
        try await Self.register("New", at: network[2])
        let unnamed = ["Mixed", "Only", "Worded", "Seen", "New", "Stranger"]
        for name in ["Plain"] + unnamed { try await Self.register(name, at: hospital) }
        try await network.agree()

        try await doctor.wait("/patients/Plain", for: "Riverside may hold records")
        for name in unnamed {
            // A member that is slow to answer is named for that, whoever the patient is.
            let check = try await TestNetwork.value("all members have answered") {
                let reply = try await doctor.post(
                    "/api/v1/prescriptions/check",
                    json: #"{"patient":"\#(name)","medicine":"Amoxil"}"#)
                return reply.shows("did not answer") ? nil : reply
            }
            #expect(check.shows("Confidential care at other members"), "\(check.text)")
            #expect(!check.shows("Riverside") && !check.shows("Addiction"), "\(check.text)")
            #expect(try await !doctor.page("/patients/\(name)").contains("may hold"), "\(name)")
        }

        #expect(try await doctor.page("/patients/Mixed").contains("Ask another member"))
        let members = try await doctor.get("/patients/Stranger/access-request")
        #expect(members.shows("Riverside", "Addiction Clinic"))
        for (name, isSent) in [("Mixed", true), ("Only", false), ("Stranger", false)] {
            let form = "/patients/\(name)/access-request?member=\(riverside.id)"
            try await doctor.wait(form, for: "Send request")
            let reply = try await doctor.post(form, form: ["reason": "Surgery"])
            #expect((reply.status == 204) == isSent, "\(name): \(reply.text)")
        }
        #expect(try await !doctor.page("/patients/Mixed").contains("may hold"))
    }
}

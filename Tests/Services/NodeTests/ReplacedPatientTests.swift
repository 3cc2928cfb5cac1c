import AccessAudit
import BreakGlass
import Contracts
import FeatureKit
import Identity
import LedgerCore
@testable import NodeTestSupport
@testable import RecordStore
@testable import Sharing
import Testing

/// A patient who was registered twice: `Patient.link` names the surviving record.
@Suite("Replaced patients", .features, .timeLimit(.minutes(5)))
struct ReplacedPatientTests {
    private static let number = #"{"system":"urn:mrn","value":"4711"}"#

    /// Also where both keep the number, the other one is older, and was changed last.
    @Test func identifierResolvesToTheSurvivingPatient() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let records = hospital.records
        let ada = try await Speaking(.patient, at: hospital)
        let own = #"{"system":"urn:cairn:person","value":"\#(ada.person)"}"#
        let both = #","identifier":[\#(Self.number),\#(own)]"#
        /// The Patient for whom a message comes that may have to make one.
        func find() async throws -> String? {
            let body = #"{"resourceType":"Patient","identifier":[\#(Self.number)]}"#
            return try await records.create(
                type: "Patient", body: Array(body.utf8), ifNoneExist: "identifier=urn:mrn|4711",
                WriteRequest(caller: hospital.caller, reader: nil)
            ).row?.fhirID
        }
        let first = try required(try await find())
        #expect(try await find() == first)
        let old = try await hospital.put("Patient", first, both)
        let kept = try await hospital.put("Patient", "kept", both)
        let link = #","link":[{"type":"replaced-by","other":{"reference":"Patient/kept"}}]"#
        try await hospital.put("Patient", first, both + link)

        #expect(try await find() == "kept")
        #expect(try records.patients(ofPerson: ada.person).map(\.fhirID) == ["kept", first])
        for subject in [
            #"{"identifier":\#(Self.number)}"#,
            #"{"reference":"Patient?identifier=urn:mrn|4711"}"#,
        ] {
            let finding = try await hospital.create(
                "Observation", #","status":"final","code":{"text":"x"},"subject":\#(subject)"#)
            #expect(try records.index.subject(of: finding) == records.index.subject(of: kept))
        }

        for (patient, numbers) in [(old, [String]()), (kept, ["4711"])] {
            let subject = try required(records.index.subject(of: patient))
            let made = try await hospital.node.sharing.sender.emergencySet(of: subject)
            #expect(try required(made).identifiers == numbers)
        }
        try await nodes.agree()
        var wanted = WireWantedPatient()
        wanted.value = "4711"
        wanted.birthDate = "1980-05-17"
        let opened = try await clinic.node.access.emergencies.breakGlass(
            wanted, reason: "unconscious", at: hospital.member,
            by: AccessRequest(clinic.caller, purpose: .etreat, workstation: ""))
        #expect(opened.patients == ["Patient/\(kept)", "Patient/\(old)"])
        #expect(try await nodes.stopAndVerify() == [])
    }
}

import AccessAudit
import AccessPolicy
import ClientKit
import Consent
import Contracts
import FHIR
import FeatureKit
import Identity
import LedgerCore
import NodeSupport
import RecordStore
import Testing

@testable import Inbox
@testable import NodeTestSupport
@testable import Notifications

/// A hospital's patient who is also known to a clinic, an insurer and a pharmacy.
struct WholePatientStage {
    let network: TestNetwork
    let ada, officer, clinicOfficer, pharmacyOfficer: TestPerson

    var hospital: TestMember { network[0] }
    var clinic: TestMember { network[1] }
    var insurer: TestMember { network[2] }
    var pharmacy: TestMember { network[3] }

    private static let number = #"{"system":"http://hl7.org/fhir/sid/us-ssn","value":"4711"}"#
    private static let demographics =
        #","name":[{"given":["Ada"],"family":"Reed"}],"birthDate":"1970-03-04""#

    static func with(_ body: (WholePatientStage) async throws -> Void) async throws {
        try await TestNetwork.with(["Hospital", "Clinic", "Meridian", "Linden"]) { network in
            try await body(
                WholePatientStage(
                    network: network,
                    ada: try await network[0].enrolPatient(
                        "ada", demographics, identifiers: "," + number),
                    officer: try await network[0].enrol(.privacyOfficer),
                    clinicOfficer: try await network[1].enrol(.privacyOfficer),
                    pharmacyOfficer: try await network[3].enrol(.privacyOfficer)))
        }
    }

    /// The clinic registers her as `reed`, and the two share her; gives the clinic's Patient.
    func link() async throws -> Identifier {
        let theirs = try await clinic.put(
            "Patient", "reed", Self.demographics + #","identifier":[\#(Self.number)]"#)
        try await clinic.share(patient: "reed", with: hospital)
        try await hospital.share(patient: "ada", with: clinic)
        let ours = try #require(
            try hospital.node.records.index.current(type: "Patient", fhirID: "ada")?.record)
        try await hospital.administrator.wait("/fhir/Patient/\(theirs)", for: "Reed")
        try await clinic.administrator.wait("/fhir/Patient/\(ours)", for: "Reed")
        return theirs
    }

    /// The pharmacy dispenses twice; gives the second dispense's record.
    func dispense() async throws -> Identifier {
        try await hospital.put(
            "MedicationRequest", "rx",
            #","status":"active","intent":"order","subject":{"reference":"Patient/ada"},"#
                + #""medicationCodeableConcept":{"text":"A"},"#
                + #""dispenseRequest":{"quantity":{"value":30}}"#)
        let token = try await post(
            "/api/v1/prescriptions/token", #"{"prescription":"rx"}"#, as: hospital.administrator
        ).at("token")
        let pharmacist = try await pharmacy.enrol(.pharmacist)
        try await network.agree()
        var name = ""
        for _ in 0..<2 {
            name =
                try await post(
                    "/api/v1/prescriptions/dispense",
                    #"{"token":"\#(token ?? "")","quantity":"1"}"#, as: pharmacist
                ).at("dispense") ?? ""
        }
        return try pharmacy.node.records.row(named: name, type: nil).record
    }

    /// She signs a policy, on which the hospital, the clinic and the pharmacy each make a claim.
    func insure() async throws {
        let underwriter = try await insurer.enrol(.insurerOfficer)
        try await post(
            "/api/v1/insurance-plans", #"{"id":"silver","name":"Silver","currency":"USD"}"#,
            as: underwriter)
        try await network.agree()
        let policy = try await post(
            "/api/v1/policies",
            #"{"patient":"ada","insurer":"Meridian","plan":"silver","start":"2020-01-01"}"#,
            as: hospital.administrator)
        let id = try #require(policy.at("id"))
        try await post("/api/v1/policies/\(id)/issue", "{}", as: underwriter)
        try await ada.stamp("claims", try #require(Hex.decode(policy.at("signCommand") ?? "")))
        try await network.agree()
        for (provider, patient) in [
            (hospital, #""reference":"Patient/ada""#), (clinic, #""reference":"Patient/reed""#),
            (pharmacy, #""identifier":{"value":"\#(id)"},"display":"Ada Reed""#),
        ] {
            let claim = """
                {"resourceType":"Claim","status":"active","type":{"text":"professional"},\
                "use":"claim","patient":{\(patient)},"created":"2025-06-01",\
                "insurer":{"display":"Meridian"},"provider":{"display":"Ward 3"},\
                "priority":{"text":"normal"},"insurance":[{"sequence":1,"focal":true,\
                "coverage":{"display":"Policy"}}],"item":[{"sequence":1,\
                "productOrService":{"coding":[{"code":"\(provider.name)"}]},\
                "servicedDate":"2025-03-01","net":{"value":5,"currency":"USD"}}]}
                """
            try await post("/fhir/Claim/$submit", claim, as: provider.administrator)
        }
    }

    /// She objects to something, and a doctor breaks the glass; gives the objection's id.
    func objectAndBreakGlass() async throws -> Digest {
        let opened = try await hospital.administrator.byOwnKey.post(
            "/api/v1/emergencies",
            form: ["identifier": "4711", "name": "Reed", "reason": "unconscious"])
        try #require(opened.status == 201, "\(opened.text)")
        var draft = ConsentDraft()
        draft.forbids = true
        let prepared = try await hospital.node.access.consents.prepare(draft, of: "ada", by: ada.id)
        return try await ada.stamp("basis", ConsentContractCommand.open(prepared.command).bytes)
    }

    /// Subscribes somebody by mail, which this network cannot send.
    func subscribe(_ person: TestPerson, to patient: String? = nil) throws {
        var draft = WireSubscription()
        draft.channel = SubscriptionDocument.mail
        draft.endpoint = "mailto:a@home.example"
        draft.patient = patient ?? ""
        let node = person.member.node
        _ = try node.subscriptions.add(
            draft, about: try patient.map { try node.subject(ofPatient: $0) },
            by: AccessRequest(try person.caller, purpose: .treat, workstation: ""))
    }

    @discardableResult
    private func post(_ path: String, _ json: String, as person: TestPerson) async throws
        -> JSONView
    {
        let reply = try await person.post(path, json: json)
        try #require(reply.status < 300, "\(path): \(reply.text)")
        return try reply.json
    }
}

import AccessPolicy
import ClientKit
import Consent
import Contracts
import FHIR
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Releases
import Testing

@testable import NodeTestSupport

import struct LedgerCore.Digest

/// A hospital's doctor asks a clinic whose policy requires two approvals.
@Suite("Access requests with approvals", .features, .timeLimit(.minutes(5)))
struct ApprovedAccessTests {
    @Test func approversDecideOnlyTheRequesterReadsAndRefusalsAreReported() async throws {
        try await TestNetwork.with(["Clinic", "Hospital"]) { network in
            let stage = try await ApprovalStage(network)
            try await stage.withoutPolicy()
            try await stage.setPolicy()
            try await stage.approval()
            try await stage.refusals()
            try await stage.patientsWord()
            try await stage.fileRelease()
            try await stage.report()
        }
    }

    @Test func aStaffAnswerServesTheRequesterAndTheTreatingTeamForThirtyDays() async throws {
        try await TestNetwork.with(["Clinic", "Hospital"]) { network in
            let stage = try await ApprovalStage(network)
            let record = try await stage.register("Ann")
            let path = try await stage.ask("Ann", signs: false)
            let page = try await stage.practitioner.wait(path, for: "Sign and share").text
            let command = try stage.clinic.party.prepare(
                "Ann", with: stage.hospital.id,
                untilMs: #require(
                    TestReply.attribute("data-until", in: page).flatMap { UInt64($0) }),
                for: TestReply.attribute("data-requester", in: page).flatMap { Identifier(hex: $0) }
            )
            try await stage.practitioner.stamp("sharing", command)
            try await stage.doctor.wait(record, for: "Gout")
            try await stage.doctor.wait(path, for: "Granted")
            #expect(try await stage.colleague.get(record).status == 404)

            let nurse = try await stage.hospital.enrol(.nurse)
            try await stage.hospital.put(
                "CareTeam", "team",
                #","status":"active","subject":{"reference":"Patient/Ann"},"participant":[{"member":"#
                    + #"{"identifier":{"system":"urn:cairn:person","value":"\#(nurse.id)"}}}]"#)
            try await nurse.wait(record, for: "Gout")
            #expect(try await stage.colleague.get(record).status == 404)
            try await network.pass(days: 31)
            for person in [stage.doctor, nurse] {
                #expect(try await !person.get(record).shows("Gout"))
            }
        }
    }

    /// The node ends relationships that no record supports any more, and this is not one.
    @Test func approvedAccessLastsInARelationshipNetwork() async throws {
        try await TestNetwork.with(
            ["Clinic", "Hospital"], configure: { $0.founding.sharing = .relationship }
        ) { network in
            let stage = try await ApprovalStage(network)
            try await stage.setPolicy()
            let record = try await stage.register("Ann")
            let visit =
                #","status":"in-progress","class":{"code":"AMB"},"#
                + #""subject":{"reference":"Patient/Ann"}"#
            try await stage.hospital.put("Encounter", "visit", visit)
            let path = try await stage.ask("Ann")
            for approver in [stage.manager, stage.officer] { try await approver.signRequest(path) }
            try await stage.doctor.wait(record, for: "Gout")
            try await stage.clinic.put(
                "Encounter", "visit",
                visit + #","participant":[{"individual":{"#
                    + #""identifier":{"system":"urn:cairn:person","#
                    + #""value":"\#(stage.colleague.id)"}}}]"#
            )
            try await stage.colleague.wait(record, for: "Gout")
            #expect(try await stage.doctor.get(record).status == 200)
        }
    }
}

extension TestPerson {
    /// Does what the signing button of a request's page does.
    fileprivate func signRequest(_ path: String) async throws {
        let page = try await wait(path, for: "data-release")
        let command = try required(TestReply.attribute("data-release", in: page.text))
        try await stamp("release", try required(Hex.decode(command)))
    }

    /// The request in `cairn release list` whose sentences have some words.
    fileprivate func listed(_ words: String) async throws -> (id: Digest, json: JSONView) {
        let all = try await wait("/api/v1/releases", for: words).json.items("releases")
        let found = try required(all.first { $0["text"]?.string?.contains(words) == true })
        return (try required(found["id"]?.string.flatMap { Digest(hex: $0) }), found)
    }

    fileprivate func answer(_ id: Digest, refusing code: String? = nil) async throws {
        let command = ReleaseContractCommand.answer(
            id, agrees: code == nil, reason: code ?? "agreed")
        try await stamp("release", command.bytes)
    }
}

private struct ApprovalStage {
    let network: TestNetwork
    let clinic, hospital: TestMember
    let doctor, colleague, manager, officer, practitioner: TestPerson

    private static let reason = "Surgery on Monday \(TestPerson.markup)"

    init(_ network: TestNetwork) async throws {
        self.network = network
        clinic = network[0]
        hospital = network[1]
        doctor = try await hospital.enrol(.practitioner, name: "Dr. Solberg")
        colleague = try await hospital.enrol(.practitioner)
        manager = try await clinic.enrol(.administrator, name: "Mateo Iriarte")
        officer = try await clinic.enrol(.privacyOfficer, name: "Thea Brandvold")
        practitioner = try await clinic.enrol(.practitioner, name: "=Lindqvist")
    }

    /// Registers a patient at both members; gives the path of a copy of the clinic's diagnosis.
    @discardableResult
    func register(_ name: String, as person: TestPerson? = nil) async throws -> String {
        for member in [clinic, hospital] {
            let account = member.id == clinic.id ? person : nil
            let own = account.map { #"{"system":"urn:cairn:person","value":"\#($0.id)"},"# } ?? ""
            try await member.put(
                "Patient", name,
                #","name":[{"family":"Okafor","given":["\#(name)"]}],"birthDate":"1961-04-12","#
                    + #""identifier":[\#(own){"system":"http://hl7.org/fhir/sid/us-ssn","#
                    + #""value":"4711-\#(name)"}]"#)
        }
        return try await diagnose(name, "Gout")
    }

    private func diagnose(_ name: String, _ text: String, _ more: String = "") async throws
        -> String
    {
        let record = try await clinic.put(
            "Condition", name + text,
            #","subject":{"reference":"Patient/\#(name)"},"code":{"text":"\#(text)"}"# + more)
        return "/fhir/Condition/\(record)"
    }

    private func form(_ name: String) -> String {
        "/patients/\(name)/access-request?member=\(clinic.id)"
    }

    /// Gives the request's page.
    @discardableResult
    func ask(_ name: String, signs: Bool = true) async throws -> String {
        try await doctor.wait(form(name), for: "Send request")
        let path = try await doctor.save(form(name), ["reason": Self.reason])
        if signs { try await doctor.signRequest(path) }
        return path
    }

    private func refusal(_ work: () async throws -> Void) async -> String {
        do { try await work() } catch { return "\(error)" }
        return "accepted"
    }

    private func share(_ name: String) async -> String {
        await refusal { _ = try await clinic.share(patient: name, with: hospital) }
    }

    private func say(_ draft: ConsentDraft, of name: String, by patient: TestPerson) async throws {
        let prepared = try await clinic.node.access.consents.prepare(
            draft, of: name, by: patient.id)
        try await patient.stamp("basis", ConsentContractCommand.open(prepared.command).bytes)
    }

    /// Staff answer alone, and a refusal needs its reason. One request stays open for the policy.
    func withoutPolicy() async throws {
        for name in ["Ida", "Una"] { try await register(name) }
        let path = try await ask("Ida", signs: false)
        try await practitioner.wait(path, for: "Sign and share", "Surgery on Monday")
        for values in [["note": "No"], ["ground": "other"], ["ground": "unknown"]] {
            #expect(try await practitioner.post(path + "/decline", form: values).status == 422)
        }
        try await practitioner.save(path + "/decline", ["ground": "harm", "note": #"=1+1 "x""#])
        try await doctor.wait(path, for: "Declined because it could harm", "=1+1")
        #expect(try await doctor.post(form("Ida"), form: ["reason": "Again"]).status == 422)
        try await practitioner.wait(try await ask("Una", signs: false), for: "Sign and share")
    }

    func setPolicy() async throws {
        var counts = ["administrator": "1", "privacy-officer": "2", "practitioner": "0"]
        #expect(try await manager.post("/releases/policy", form: counts).shows("too few people"))
        counts["privacy-officer"] = "1"
        try await manager.sign(manager.post("/releases/policy", form: counts))
        try await network.agree()
        #expect(try await manager.get("/releases").shows("1 administrator and 1 privacy officer"))
    }

    func approval() async throws {
        let record = try await register("Ann")
        let sensitive = try await diagnose(
            "Ann", "Depression",
            #","meta":{"security":[{"system":"http://terminology.hl7.org/CodeSystem/v3-ActCode","#
                + #""code":"PSY"}]}"#)
        try await doctor.wait(form("Ann"), for: "requires the approval of 1 administrator")
        #expect(try await doctor.post(form("Ann")).status == 422)
        let path = try await ask("Ann")
        try await manager.wait(
            path, for: "Dr. Solberg at Hospital", "Ann Okafor", "Surgery on Monday",
            "except sensitive ones")
        #expect(try await manager.get("/home").shows(path))
        #expect(try await manager.get("/api/v1/inbox").shows("access-requested"))
        #expect(try await practitioner.get(path).status == 404)
        #expect(try await practitioner.post(path + "/decline").status == 404)
        #expect(await share("Ann").contains("needs the approval of 1 administrator"))
        let id = try await officer.listed("records of Ann Okafor at Clinic").id
        #expect(await refusal { try await practitioner.answer(id) }.contains("not an approver"))

        try await manager.signRequest(path)
        #expect(try await officer.get(path).shows("Agreed: Mateo Iriarte", "Waiting"))
        #expect(try await !manager.get("/home").shows(path))
        #expect(try await doctor.get(record).status == 404)
        try await officer.answer(id)
        try await doctor.wait(path, for: "Granted")
        try await doctor.wait(record, for: "Gout")
        #expect(try await doctor.get(sensitive).status == 404)
        #expect(try await colleague.get(record).status == 404)
        try await colleague.wait(form("Ann"), for: "Send request")
        #expect(try await officer.post(path + "/decline").shows("already granted"))
        #expect(
            try await doctor.byOwnKey.send("POST", "/api/v1/releases/\(id)").shows("no file to"))
    }

    /// In the console, and as `cairn approve --refuse` does it.
    func refusals() async throws {
        for name in ["Bea", "Cy", "Di"] { try await register(name) }
        let first = try await ask("Bea")
        let id = try await officer.listed("Bea Okafor").id
        try await manager.save(first + "/decline", ["ground": "other", "note": "Wrong patient"])
        try await doctor.wait(first, for: "Declined", "Wrong patient")
        #expect(await refusal { try await officer.answer(id) }.contains("was declined"))
        #expect(await share("Bea").contains("was declined"))

        let second = try await ask("Cy")
        try await officer.answer(officer.listed("Cy Okafor").id, refusing: "not-needed")
        try await doctor.wait(second, for: "Declined because it is not needed")
        try await manager.signRequest(try await ask("Di"))
    }

    /// A consent needs no approvals, and none override an objection.
    func patientsWord() async throws {
        var draft = ConsentDraft()
        draft.grantee = hospital.id
        let eve = try await clinic.enrol(.patient)
        try await register("Eve", as: eve)
        let allowed = try await ask("Eve")
        try await manager.wait("/home", for: allowed)
        try await say(draft, of: "Eve", by: eve)
        try await doctor.wait(allowed, for: "Granted")
        #expect(try await !manager.get("/home").shows(allowed))

        let fay = try await clinic.enrol(.patient)
        let record = try await register("Fay", as: fay)
        let path = try await ask("Fay")
        try await manager.wait(path, for: "Fay Okafor")
        draft.forbids = true
        draft.grantee = nil
        draft.provision.everyone = true
        try await say(draft, of: "Fay", by: fay)
        let page = try await manager.get(path)
        #expect(page.shows("whose name is not shown") && !page.shows("Fay"))
        for approver in [manager, officer] { try await approver.signRequest(path) }
        try await doctor.wait(path, for: "Declined because the patient")
        #expect(try await doctor.get(record).status == 404)
    }

    /// Approvers read names in a request for a file, too.
    func fileRelease() async throws {
        let prepared = try clinic.node.access.releases.prepare(
            "Condition/AnnGout", card: SealingCard(doctor.wallet).bytes, by: doctor.id)
        let id = try await doctor.stamp(
            "release",
            AccessRelease.command(
                terms: prepared.bytes, holder: clinic.id, untilMs: hospital.clock.now() + 3_600_000)
        )
        try await manager.wait(
            "/releases", for: "Dr. Solberg of Hospital asks for “Gout”",
            "It is about Ann Okafor.")
        try await manager.answer(id, refusing: "not-needed")
        try await network.agree()
        let reply = try await doctor.byOwnKey.send("POST", "/api/v1/releases/\(id)")
        #expect(reply.shows("was refused: not-needed", "shows who refused it"))
    }

    func report() async throws {
        #expect(try await officer.get("/home").shows(#"href="/access-requests""#))
        #expect(try await manager.get("/access-requests").status == 403)
        #expect(
            try await officer.get("/access-requests").shows(
                "refused 4 and left 0 unanswered", "Still waiting: 2", "has not signed it"))
        #expect(try await doctor.get("/home").shows("To sign"))

        try await network.pass(days: 15)
        // The sweep for expired requests runs at a start.
        for member in network.members { try await network.restart(member) }
        try await doctor.wait("/home", for: "Not answered")
        let page = try await officer.wait("/access-requests", for: "refused 4 and left 2")
        #expect(page.shows("Di Okafor", "Surgery on Monday") && !page.shows("Ann Okafor"))
        let file = try await officer.get("/access-requests.csv")
        let lines = file.text.components(separatedBy: "\r\n")
        for (name, parts) in [
            "Ida": [#""'=Lindqvist","harm""#, #"=1+1 ""x""""#],
            "Bea": [#""Mateo Iriarte","other""#, "Wrong patient"],
            "Cy": [#""Thea Brandvold","not-needed""#], "Fay": [#",,"privacy""#],
            "Di": ["Not answered", "1 approval given"], "Una": ["Not answered", "Neither"],
        ] {
            let line = try required(lines.first { $0.contains("Patient/\(name)") })
            #expect(
                (parts + [#""Dr. Solberg","Hospital""#]).allSatisfy { line.contains($0) }, "\(line)"
            )
        }
        #expect(lines.count == 8 && !file.shows("Okafor") && !file.shows("Surgery"))
        #expect(await share("Bea") == "accepted")
        try await clinic.erase(patient: "Ida")
        #expect(try await !officer.get("/access-requests.csv").shows("harm"))
    }
}

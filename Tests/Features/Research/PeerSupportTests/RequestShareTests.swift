import AccessAudit
import AccessPolicy
import ClientKit
import Consent
@testable import Corrections
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import MemberCalls
import NodeSupport
@testable import NodeTestSupport
@testable import Portal
import RecordStore
import Testing

/// Access and correction requests cross between members as shares. The steps share one network.
@Suite(.features) struct RequestShareTests {
    @Test func requestsAreSharedLoggedAndErasedAtBothMembers() async throws {
        try await TestNetwork.with(["Clinic", "Hospital"]) { network in
            let stage = try await RequestStage(network)
            try await stage.accessRequest()
            try await stage.objection()
            try await stage.correctionRequest()
            await stage.unknownCall()
        }
    }
}

/// The hospital asks, and the clinic keeps the records.
private struct RequestStage {
    let network: TestNetwork
    let clinic, hospital: TestMember
    let doctor, officer: TestPerson

    init(_ network: TestNetwork) async throws {
        self.network = network
        clinic = network[0]
        hospital = network[1]
        doctor = try await hospital.enrol(.practitioner)
        officer = try await clinic.enrol(.privacyOfficer)
    }

    private func record(_ patient: String, at member: TestMember) throws -> Identifier {
        try required(try member.node.records.index.current(type: "Patient", fhirID: patient)).record
    }

    /// A member's private records that follow a record, and its copies of such.
    private func kept(_ source: Identifier, at member: TestMember) throws -> [FoundRecord] {
        try member.node.records.index.privateRecords(
            withKeys: [PrivateRecord.key(following: source)], [])
    }

    /// The audit events at a member that name its one private record of a patient.
    private func events(_ patient: String, at member: TestMember) throws -> [WireAccessReceipt] {
        let own = try required(
            try member.node.records.index
                .privateRecords(following: [try record(patient, at: member)]).first)
        return try member.node.access.log.receipts(
            of: try required(own.data.subject), newest: 100,
            where: { $0.records.contains(own.row.record.bytes.field) }
        ).receipts
    }

    /// It went to the clinic once, under a share, and a person's read there was reported.
    private func expectLogged(_ patient: String, readBy person: TestPerson) async throws {
        try await network.eventually("the read is reported") {
            try events(patient, at: hospital).contains { Identifier($0.person) == person.id }
        }
        let exports = try events(patient, at: hospital).filter { $0.kind == "export" }
        #expect(exports.map { Identifier($0.member) } == [clinic.id])
        #expect(exports.map(\.rule) == ["order"])
    }

    private func say(_ draft: ConsentDraft, of patient: String, by person: TestPerson) async throws
    {
        let prepared = try await person.member.node.access.consents.prepare(
            draft, of: patient, by: person.id)
        try await person.stamp("basis", ConsentContractCommand.open(prepared.command).bytes)
    }

    /// A request for the clinic's Patient of this id.
    private func request(_ patient: String) async throws -> RecordsRequest {
        var random = SystemRandomNumberGenerator()
        let far = try await clinic.put("Patient", patient)
        try await network.agree()
        return RecordsRequest(
            id: Identifier(using: &random), requester: doctor.id, grantee: hospital.id,
            custodian: clinic.id, patient: far)
    }

    func accessRequest() async throws {
        for (name, erasing) in [("ann", clinic), ("bob", hospital)] {
            let near = try await hospital.put("Patient", name)
            let request = try await request(name)
            try await hospital.node.recordsRequests.add(request, patient: near)
            try await officer.wait(request.path, for: "Waiting")
            try await expectLogged(name, readBy: officer)
            try await officer.save(request.path + "/decline")
            try await doctor.wait(request.path, for: "Declined")
            #expect(try events(name, at: clinic).map { Identifier($0.member) } == [hospital.id])
            try await clinic.share(patient: name, with: hospital)
            #expect(try await officer.get(request.path).shows("Granted"))
            try await doctor.wait(request.path, for: "Granted")
            for member in network.members {
                #expect(try kept(request.patient, at: member).count == 2)
            }

            try await erasing.erase(patient: name)
            #expect(try await doctor.get(request.path).status == 404)
            #expect(try await officer.get(request.path).status == 404)
            try await network.eventually("both records and both copies are gone") {
                try network.members.allSatisfy { try kept(request.patient, at: $0).isEmpty }
            }
        }
    }

    /// The clinic does not learn that the patient is at the hospital.
    func objection() async throws {
        let cy = try await hospital.enrolPatient("cy")
        var objection = ConsentDraft()
        objection.forbids = true
        objection.grantee = clinic.id
        try await say(objection, of: "cy", by: cy)
        let request = try await request("cy")
        try await hospital.node.recordsRequests.add(
            request, patient: try record("cy", at: hospital))
        try await doctor.wait(request.path, for: "Declined")
        #expect(try kept(request.patient, at: clinic).isEmpty)
        #expect(try events("cy", at: hospital).isEmpty)
    }

    func correctionRequest() async throws {
        let here = try await hospital.enrolPatient("di")
        let there = try await clinic.enrolPatient("di")
        let home = try record("di", at: hospital)
        var disputed: [Identifier] = []
        for id in ["first", "second"] {
            disputed.append(
                try await clinic.put(
                    "Condition", id,
                    #","subject":{"reference":"Patient/di"},"code":{"text":"Gout"}"#))
        }
        try await network.agree()
        let token = PortalConsent.token(
            subject: try required(try hospital.node.records.index.subject(of: home)),
            person: here.id)
        try await say(
            PortalConsent.draft(home: hospital.id, person: here.id, token: token), of: "di",
            by: there)
        let forms = disputed.map { "/corrections/Condition/\($0)/request" }
        for form in forms { try await here.wait(form, for: "Clinic keeps this record") }

        // What would be refused is not sent.
        let long = String(repeating: "x", count: CorrectionRequest.charactersMax + 1)
        #expect(try await here.post(forms[0], form: ["text": long]).location == nil)
        #expect(try kept(home, at: hospital).isEmpty)
        try await here.save(forms[0], ["text": "Never had gout"])
        #expect(try await here.post(forms[0], form: ["text": "Again"]).shows("already requested"))
        #expect(try kept(home, at: hospital).count == 1)

        let staff = clinic.administrator
        let retraction = "/corrections/Condition/first/error"
        try await staff.wait(retraction, for: "Never had gout")
        try await expectLogged("di", readBy: staff)
        #expect(try await here.get("/patients/di/access-log").shows("received copies of requests"))
        try await staff.save(retraction, ["reason": "Wrong chart"])
        try await here.wait("/corrections", for: "Wrong chart")
        try await network.eventually("the answered request's copy is gone") {
            _ = try await here.get("/corrections")
            return try kept(home, at: clinic).isEmpty
        }

        try await here.save(forms[1], ["text": "Nor this"])
        try await staff.wait("/corrections/Condition/second/error", for: "Nor this")
        try await hospital.erase(patient: "di")
        #expect(try kept(disputed[1], at: clinic).isEmpty)
    }

    /// A call that a member's node lacks is refused with that member's name.
    func unknownCall() async {
        let error = await #expect(throws: NodeError.self) {
            let _: Bool = try await hospital.node.services[MemberCalls.self].ask(
                clinic.id, "portal.unknown", true)
        }
        #expect(error?.code == .notFound)
        #expect(error?.message == "the node of Clinic does not support this request")
    }
}

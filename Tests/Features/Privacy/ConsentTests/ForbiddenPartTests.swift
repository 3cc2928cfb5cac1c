import AccessAudit
import AccessPolicy
import ClientKit
import Consent
import Contracts
import FeatureKit
import LedgerCore
import LedgerRuntime
@testable import NodeTestSupport
@testable import RecordStore
@testable import Sharing
import Testing

/// An objection that covers only some of the records that another member holds.
@Suite("Objections to a part", .features, .timeLimit(.minutes(5)))
struct ForbiddenPartTests {
    private static func add(
        _ code: String, of year: String, at party: SharingParty
    ) async throws -> String {
        let condition = try await party.create(
            "Condition",
            #","subject":{"reference":"Patient/41"},"recordedDate":"\#(year)-05-01","#
                + #""code":{"coding":[{"system":"http://snomed.info/sct","code":"\#(code)"}]}"#)
        return "Condition/\(condition)"
    }

    @Test func partialObjectionLeavesOtherRecordsShared() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let ada = try await Speaking(.patient, at: hospital)
        try await hospital.put("Patient", "41", ada.identifier)
        let plain = "38341003"
        let mental = "35489007"
        let open = try await Self.add(plain, of: "2024", at: hospital)
        let old = try await Self.add(plain, of: "2018", at: hospital)
        let hidden = try await Self.add(mental, of: "2024", at: hospital)
        var consent = ConsentDraft()
        consent.grantee = clinic.member
        consent.provision.sensitivity = Choice<Sensitivity>.all.codes
        _ = try await LaterConsentTests.give(consent, ada)
        let doctor = Viewer(clinic.node, [.practitioner])
        try await LaterConsentTests.wait(
            "the doctor reads", for: [doctor], [open, old, hidden], areRead: true)
        /// The step that lets a doctor there read one of them for something else.
        func step(_ condition: String, for purpose: PurposeOfUse) throws -> AccessStep? {
            let name = String(condition.dropFirst("Condition/".count))
            let found = try clinic.records.index.found(type: "Condition", fhirID: name)
            return try ConsentTests.step(required(found).data, .practitioner, purpose, at: clinic)
        }
        #expect(try step(open, for: .hresch) == .consent)
        #expect(try step(hidden, for: .hpaymt) == .consent)

        var objections = [ConsentDraft(), ConsentDraft(), ConsentDraft()]
        objections[0].provision.sensitivity = ["psy"]
        objections[0].provision.purposes = ["treat"]
        objections[1].provision.dataUntilMs = 1_577_836_799_999
        objections[2].provision.purposes = ["hresch"]
        var said: [ConsentContractCommand] = []
        for var objection in objections {
            objection.forbids = true
            objection.grantee = clinic.member
            said.append(.end(try await LaterConsentTests.give(objection, ada), reason: "withdrawn"))
        }
        try await LaterConsentTests.wait(
            "he reads no more of it", for: [doctor], [old, hidden], areRead: false)
        // Nor does he where he says that it is not for treatment.
        #expect(try step(hidden, for: .hpaymt) == nil)
        try await TwoNodes.eventually("nobody reads for research") {
            try step(open, for: .hresch) == nil
        }
        #expect(try await doctor.refusal(open) == nil)

        // Nothing more of it goes there, until she takes it back.
        let kept = try await Self.add(mental, of: "2025", at: hospital)
        let next = try await Self.add(plain, of: "2025", at: hospital)
        try await LaterConsentTests.wait("the rest comes", for: [doctor], [next], areRead: true)
        let name = String(kept.dropFirst("Condition/".count))
        #expect(try clinic.records.index.current(type: "Condition", fhirID: name) == nil)
        for end in said { _ = try await ada.give(end) }
        try await LaterConsentTests.wait(
            "he reads all of it", for: [doctor], [old, hidden, kept], areRead: true)
        try await Self.itIsToldOnceMore(hospital, clinic)
        #expect(try await nodes.stopAndVerify() == [])
    }

    @Test func anObjectionReachesAJointRecordInAnotherPatientsShare() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let ada = try await Speaking(.patient, at: hospital)
        try await hospital.put("Patient", "41", ada.identifier)
        try await hospital.put("Patient", "42", "")
        func book(_ patients: String...) async throws -> String {
            let all = patients.map {
                #"{"actor":{"reference":"Patient/\#($0)"},"status":"accepted"}"#
            }
            let id = try await hospital.create(
                "Appointment",
                #","status":"proposed","participant":[\#(all.joined(separator: ","))]"#)
            return "Appointment/\(id)"
        }
        let joint = try await book("42", "41")
        let left = try await book("42", "41")
        try await hospital.put(
            "Appointment", String(left.trimmingPrefix("Appointment/")),
            #","status":"proposed","participant":["#
                + #"{"actor":{"reference":"Patient/42"},"status":"accepted"}]"#)
        try await clinic.openAllCharts()
        _ = try await hospital.share("42", with: clinic.member)
        let doctor = Viewer(clinic.node, [.practitioner])
        try await LaterConsentTests.wait(
            "he reads it", for: [doctor], [joint, left], areRead: true)
        try await Self.aReadIsLogged(of: joint, at: clinic, for: "41", at: hospital)

        var objection = ConsentDraft()
        objection.forbids = true
        objection.grantee = clinic.member
        let id = try await LaterConsentTests.give(objection, ada)
        try await LaterConsentTests.wait(
            "it is hidden", for: [doctor], [joint, left], areRead: false)
        let later = try await book("42", "41")
        let alone = try await book("42")
        try await LaterConsentTests.wait("the rest comes", for: [doctor], [alone], areRead: true)
        let name = String(later.trimmingPrefix("Appointment/"))
        #expect(try clinic.records.index.current(type: "Appointment", fhirID: name) == nil)

        _ = try await ada.give(.end(id, reason: "withdrawn"))
        try await LaterConsentTests.wait("both come", for: [doctor], [joint, later], areRead: true)
        #expect(try await nodes.stopAndVerify() == [])
    }

    private static func aReadIsLogged(
        of appointment: String, at clinic: SharingParty, for id: String, at hospital: SharingParty
    ) async throws {
        let request = AccessRequest(clinic.caller, purpose: .treat, workstation: "test")
        let trail = clinic.node.access.trail()
        _ = try await clinic.node.access.reader(request, trail, clinic.records)
            .read(type: "Appointment", id: String(appointment.trimmingPrefix("Appointment/")))
        try await trail.settle(request)
        let patient = try hospital.records.index.found(type: "Patient", fhirID: id)
        let subject = try required(patient?.data.subject)
        try await TwoNodes.eventually("the second patient's log has it") {
            try hospital.node.access.log.receipts(of: subject, newest: 10).receipts.contains {
                Identifier($0.member) == clinic.member && $0.basis.isEmpty && !$0.hasTold
            }
        }
    }

    /// A loss of power may take from a node that it need not hold anything back any more.
    private static func itIsToldOnceMore(
        _ hospital: SharingParty, _ clinic: SharingParty
    ) async throws {
        let sender = hospital.node.sharing.sender
        let receiver = clinic.node.sharing.receiver
        let peer = try required(hospital.node.peers.nodes().first { $0.member == clinic.member })
        var progress = try receiver.progress(for: hospital.member)
        while try await !sender.answer(Wire.encode(progress), to: peer).share.isEmpty {
            try await Task.sleep(for: .milliseconds(5))
            progress = try receiver.progress(for: hospital.member)
        }
        let place = try required(progress.shares.indices.first)
        progress.shares[place].withheld = true
        let batch = try await sender.answer(Wire.encode(progress), to: peer)
        #expect(batch.share == progress.shares[place].share && !batch.withheld)
    }
}

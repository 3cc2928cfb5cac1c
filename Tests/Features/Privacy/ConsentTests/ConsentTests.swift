import AccessAudit
import ClientKit
import Consent
import Contracts
import FHIR
import FeatureKit
import Identity
import Inbox
import LedgerCore
import LedgerRuntime
import NodeSupport
import Notifications
import Sharing
import Testing

@testable import AccessPolicy
@testable import NodeTestSupport
@testable import RecordStore

import struct LedgerCore.Digest

/// What patients permit and forbid, and who may say it for them.
@Suite("Consents", .features, .timeLimit(.minutes(5)))
struct ConsentTests {
    private static func about(_ patient: String, _ day: String) -> String {
        #","status":"final","code":{"text":"x"},"subject":{"reference":"Patient/\#(patient)"}"#
            + #","effectiveDateTime":"\#(day)""#
    }

    /// The step that lets somebody with a role read a record; `nil` where nothing does.
    static func step(
        _ data: AccessedData, _ role: Role, _ purpose: PurposeOfUse = .treat, at party: SharingParty
    ) throws -> AccessStep? {
        let access = party.node.access
        let caller = Caller(
            person: data.record, member: party.member, roles: [role], tier: .bearer, key: nil,
            evidence: .zero)
        let decision = try access.decide(
            data, .read, for: AccessRequest(caller, purpose: purpose, workstation: "test"),
            access.caller(caller), at: access.environment())
        return decision.isPermitted ? decision.step : nil
    }

    /// How many versions a member's node gives under a share to another that has none.
    static func given(
        _ share: Digest, by sender: SharingParty, to grantee: SharingParty
    ) async throws -> Int {
        let (progress, peer) = try sender.question(share, by: grantee)
        let bytes = try await sender.node.share(Wire.encode(progress), with: peer)
        return try Wire.decode(
            WireShareBatch.self, from: bytes, what: "batch",
            limitBytes: SharingTransport.messageBytesMax
        ).versions.count
    }

    /// Visits of the patient, lately.
    private static func putVisits(at party: SharingParty) async throws {
        for id in ["open", "excepted", "deleted"] {
            try await party.put(
                "Encounter", id,
                #","status":"finished","class":{"code":"AMB"},"subject":{"reference":"Patient/41"}"#
            )
        }
    }

    static func at(_ visit: String) -> String {
        #","encounter":{"reference":"Encounter/\#(visit)"}"#
    }

    /// Doctors there may read what was so from 2020 to 2024, but for one record and one visit.
    private static func draft(
        for party: SharingParty, leavingOut excepted: Identifier
    ) -> ConsentDraft {
        var draft = ConsentDraft()
        draft.grantee = party.member
        draft.provision.role = Role.practitioner.rawValue
        draft.provision.operations = ["read"]
        draft.provision.purposes = ["treat"]
        draft.provision.dataFromMs = 1_577_836_800_000
        draft.provision.dataUntilMs = 1_735_689_599_999
        draft.exceptedRecords = ["\(excepted)"]
        draft.exceptedContexts = ["Encounter/excepted"]
        return draft
    }

    /// What belongs to the excepted visit does not go there. What went is taken back with its
    /// record, also where its visit was deleted before.
    private static func writeAtVisits(
        _ hospital: SharingParty, sharedWith clinic: SharingParty
    ) async throws {
        _ = try await hospital.create("Observation", about("41", "2024-05-01") + at("excepted"))
        let record = try await hospital.create(
            "Observation", about("41", "2024-05-01") + at("deleted"))
        _ = try await clinic.wait(for: "Observation", record)
        for (type, id) in [("Encounter", "deleted"), ("Observation", "\(record)")] {
            _ = try await hospital.records.delete(
                type: type, id: id, WriteRequest(caller: hospital.caller, reader: nil))
        }
        try await TwoNodes.eventually("the copy is taken back") {
            try clinic.records.index.current(record: record) == nil
        }
    }

    /// From the patient's stamp to the last copy.
    @Test func consentGrantsNamedReadersAccessUntilWithdrawn() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let ada = try await Speaking(.patient, at: hospital)
        let bob = try await Speaking(.patient, at: hospital)
        let patient = try await hospital.put("Patient", "41", ada.identifier)
        let old = try await hospital.create("Observation", Self.about("41", "2019-05-01"))
        let sensitive = try await hospital.create(
            "Observation",
            Self.about("41", "2024-05-01")
                + #","valueCodeableConcept":{"coding":[{"system":"http://snomed.info/sct","#
                + #""code":"86406008"}]}"#)
        let excepted = try await hospital.create("Observation", Self.about("41", "2024-05-01"))
        try await Self.putVisits(at: hospital)
        // That visit itself is of another time, and does not go there.
        let new = try await hospital.create(
            "Observation", Self.about("41", "2024-05-01") + Self.at("open"))

        let draft = Self.draft(for: clinic, leavingOut: excepted)
        let consents = hospital.node.access.consents
        await #expect(throws: NodeError.self) {
            try await consents.prepare(draft, of: "41", by: bob.person)
        }
        let prepared = try await consents.prepare(draft, of: "41", by: ada.person)
        // The terms are for her stamp alone.
        await #expect(throws: NodeError.self) {
            try await hospital.stamp("basis", ConsentContractCommand.open(prepared.command).bytes)
        }
        let id = try await ada.give(.open(prepared.command))

        _ = try await clinic.wait(for: "Observation", new)
        #expect(try await clinic.served("Observation", "\(old)") == nil)
        #expect(try await clinic.served("Observation", "\(excepted)") == nil)
        // Who she is comes along, whenever that was written.
        #expect(try await clinic.served("Patient", "\(patient)") != nil)
        #expect(try await clinic.served("Observation", "\(sensitive)") == nil)
        var copy = AccessedData(
            record: new, type: "Observation", subject: nil, dataMs: 1_714_521_600_000)
        copy.share = id
        #expect(try Self.step(copy, .practitioner, at: clinic) == .consent)
        #expect(try Self.step(copy, .nurse, at: clinic) == nil)
        #expect(try Self.step(copy, .practitioner, .hresch, at: clinic) == nil)

        try await Self.writeAtVisits(hospital, sharedWith: clinic)
        // An objection to the member holds back what it would get, for as long as it is in force.
        #expect(try await Self.given(id, by: hospital, to: clinic) == 2)
        var objection = ConsentDraft()
        objection.forbids = true
        objection.grantee = clinic.member
        let refusal = try await consents.prepare(objection, of: "41", by: ada.person)
        let refused = try await ada.give(.open(refusal.command))
        let rules = hospital.node.access.rules
        try await TwoNodes.eventually("she objects") { rules.mayForbid }
        #expect(try await Self.given(id, by: hospital, to: clinic) == 0)
        _ = try await ada.give(.end(refused, reason: "withdrawn"))
        try await TwoNodes.eventually("she does not object") { !rules.mayForbid }
        #expect(try await Self.given(id, by: hospital, to: clinic) == 2)
        await #expect(throws: NodeError.self) { try await bob.give(.end(id, reason: "withdrawn")) }
        _ = try await ada.give(.end(id, reason: "withdrawn"))
        try await TwoNodes.eventually("nobody reads by it") {
            try Self.step(copy, .practitioner, at: clinic) == nil
        }
        try await TwoNodes.eventually("the copies are purged") {
            try clinic.node.engine.state.share(id)?.receipt.isEmpty == false
        }
        #expect(try await clinic.count("Observation") == 0)
        #expect(try await consents.all(of: "41", for: ada.person).isEmpty)
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Consents and objections of which a person is told: in the inbox, and as it happens.
    private static func heard(
        by person: Speaking, at party: SharingParty
    ) async throws -> [Set<String>] {
        let access = party.node.access
        let reader = try access.reader(
            AccessRequest(try person.caller, purpose: .patrqt, workstation: "test"),
            access.trail(), party.records)
        let inbox = try await access.notices(for: reader.request, sinceMs: nil)
        let news = try await access.news(
            after: NoticePlace(height: 0, receipts: 0, seenMs: 0), for: reader
        ).news.map(\.notice)
        return [inbox, news].map { notices in
            Set(notices.filter { $0.kind == .consent }.map(\.about))
        }
    }

    /// Two of the staff write down what a patient said; it holds after a restart, until she takes
    /// it back herself.
    @Test func anObjectionHoldsForOwnStaff() async throws {
        let folder = try TestFolder()
        var test = try await TestNode(folder.path)
        var hospital = try SharingParty(test.node, test.caller)
        try await hospital.openAllCharts()
        let ada = try await Speaking(.patient, at: hospital)
        let clerk = try await Speaking(.registrationClerk, at: hospital)
        let nurse = try await Speaking(.nurse, at: hospital)
        let patient = try await hospital.put("Patient", "41", ada.identifier)
        let subject = try await hospital.records.read(type: "Patient", id: "41", for: .rule).sidecar
            .patient
        let data = AccessedData(record: patient, type: "Patient", subject: subject, dataMs: 0)
        #expect(try Self.step(data, .nurse, at: hospital) == .ownCare)

        var draft = ConsentDraft()
        draft.forbids = true
        draft.provision.role = Role.nurse.rawValue
        let prepared = try await hospital.node.access.consents.prepare(
            draft, of: "41", by: clerk.person)
        await #expect(throws: SharingParty.Refused.self) {
            try await clerk.give(.open(prepared.command))
        }
        // What one of them prepared is not the other's to stamp.
        await #expect(throws: NodeError.self) {
            try await nurse.give(.open(prepared.command), witness: clerk)
        }
        let id = try await clerk.give(.open(prepared.command), witness: nurse)
        try await TwoNodes.eventually("the nurse is kept out") {
            try Self.step(data, .nurse, at: hospital) == nil
        }
        #expect(try Self.step(data, .practitioner, at: hospital) == .ownCare)

        // Who works here and is a patient here, too, speaks for themselves alone.
        let colleague = try await Speaking(.nurse, .patient, at: hospital)
        await #expect(throws: NodeError.self) {
            try await colleague.give(.end(id, reason: "withdrawn"))
        }
        // Stamped once more by mistake, and only that taken back.
        let rules = hospital.node.access.rules
        var changes = rules.changes
        let twice = try await clerk.give(.open(prepared.command), witness: nurse)
        try await TwoNodes.eventually("the node knows of it") { rules.changes > changes }
        changes = rules.changes
        _ = try await clerk.give(.end(twice, reason: "mistaken"), witness: nurse)
        try await TwoNodes.eventually("that one is over") { rules.changes > changes }
        // What she says herself, two of the staff can end.
        let own = try await hospital.node.access.consents.prepare(draft, of: "41", by: ada.person)
        let hers = try await ada.give(.open(own.command))
        _ = try await clerk.give(.end(hers, reason: "mistaken"), witness: nurse)

        try await test.stop()
        test = try await TestNode(folder.path)
        hospital = try SharingParty(test.node, test.caller)
        #expect(try Self.step(data, .nurse, at: hospital) == nil)
        let known = try await hospital.node.access.consents.all(of: "41", for: ada.person)
        #expect(known.map(\.id) == [id] && known.first?.draft.forbids == true)
        let her = Speaking(ada, at: hospital)
        let heard = Set([id, hers].map { "\($0)" })
        #expect(try await Self.heard(by: her, at: hospital) == [heard, heard])
        _ = try await her.give(.end(id, reason: "withdrawn"))
        try await TwoNodes.eventually("the nurse reads again") {
            try Self.step(data, .nurse, at: hospital) == .ownCare
        }
        try await test.stop()
    }

    /// Who erases the Patient alone leaves other records, and what was said of them.
    @Test func anObjectionOutlivesThePatientsOwnRecord() async throws {
        try await ErasureStage.with { stage in
            let hospital = try SharingParty(stage.node.node, stage.node.caller)
            let ada = try await Speaking(.patient, at: hospital)
            try await hospital.put("Patient", "41", ada.identifier)
            let finding = try await hospital.create("Observation", Self.about("41", "2024-05-01"))
            let consents = hospital.node.access.consents
            var draft = ConsentDraft()
            draft.forbids = true
            let prepared = try await consents.prepare(draft, of: "41", by: ada.person)
            let id = try await ada.give(.open(prepared.command))
            // Nobody of the staff sees it, and two of them can end it for her.
            let officer = try await Speaking(.privacyOfficer, at: hospital)
            let reader = try hospital.node.access.reader(
                AccessRequest(try officer.caller, purpose: .treat, workstation: "test"),
                hospital.node.access.trail(), hospital.records)
            let listed = try await consents.all(of: "41", for: officer.person, as: reader)
            #expect(listed.map(\.id) == [id])
            _ = try await stage.erase(.record("Patient/41"))
            // As at the first start after a restore: the index is new.
            let rules = hospital.node.access.rules
            for source in try rules.sources() { try rules.remove(source) }
            try consents.restore()
            let nurse = Viewer(hospital.node, [.nurse])
            #expect(try await nurse.refusal("Observation/\(finding)")?.code == .notFound)
            // It stays hers where it is corrected, or judged anew while her id is somebody else's.
            try await hospital.put("Observation", "\(finding)", Self.about("41", "2024-05-02"))
            #expect(try await nurse.refusal("Observation/\(finding)")?.code == .notFound)
            try await hospital.put("Patient", "41")
            _ = try await hospital.node.access.relabel(
                type: "Observation", id: "\(finding)", as: Choice([.hiv]), by: hospital.caller)
            #expect(try await nurse.refusal("Observation/\(finding)")?.code == .notFound)
        }
    }

    /// The ledger takes orders from a doctor, and they stand above what the patient forbids.
    static func nobodyOrdersForThemselves(_ hospital: SharingParty) async throws {
        let doctor = try await Speaking(.practitioner, at: hospital)
        let prepared = try await hospital.node.access.consents.prepare(
            ConsentDraft(), of: "41", by: doctor.person)
        for kind in [AccessRule.Kind.order, .relationship] {
            var command = prepared.command
            command.kind = kind.rawValue
            command.capacity = Capacity.staff.rawValue
            let act = ConsentContractCommand.open(command)
            await #expect(throws: NodeError.self) { try await doctor.give(act) }
        }
    }

    /// Who is at no member is at none of which the patient speaks, either.
    static func whoIsElsewhereIsNotForbiddenInVain(_ hospital: SharingParty) async throws {
        let clerk = try await Speaking(.registrationClerk, at: hospital)
        let consents = hospital.node.access.consents
        var random = SystemRandomNumberGenerator()
        let other = Identifier(using: &random).bytes.field
        for (whom, isHere) in [
            (.person(clerk.person.bytes.field), true), (.person(other), false),
            (.team(other), false),
        ] as [(WireTermsProvision.OneOf_Whom, Bool)] {
            var draft = ConsentDraft()
            draft.forbids = true
            draft.provision.whom = whom
            let prepared = try? await consents.prepare(draft, of: "41", by: clerk.person)
            #expect((prepared != nil) == isHere, "\(whom)")
        }
    }

    static func aRecordForbidsNothingAndSaysSo(_ hospital: SharingParty) async throws {
        for (status, scope, isTaken) in [
            ("active", "patient-privacy", false), ("inactive", "patient-privacy", true),
            ("active", "adr", true),
        ] {
            let consent =
                #","status":"\#(status)","scope":{"coding":[{"code":"\#(scope)"}]},"#
                + #""category":[{"text":"x"}],"patient":{"reference":"Patient/41"},"#
                + #""policyRule":{"text":"x"},"provision":{"type":"permit","#
                + #""provision":[{"type":"deny"}]}"#
            do {
                _ = try await hospital.create("Consent", consent)
                #expect(isTaken, "\(status) \(scope)")
            } catch let error as NodeError {
                #expect(!isTaken && error.hint?.contains("/api/v1/consents") == true, "\(error)")
            }
        }
        // Nor does a rule that no provision spells out.
        let year = #","provision":{"period":{"end":"2099"}}"#
        for (rule, more) in [("OPTOUT", ""), ("OPTOUT", year), ("OPTOUTE", ""), ("EMRGONLY", "")] {
            await #expect(throws: NodeError.self, "\(rule) \(more)") {
                _ = try await hospital.create(
                    "Consent",
                    #","status":"active","scope":{"coding":[{"code":"patient-privacy"}]},"#
                        + #""category":[{"text":"x"}],"patient":{"reference":"Patient/41"},"#
                        + #""policyRule":{"coding":[{"code":"\#(rule)"}]}\#(more)"#)
            }
        }
    }
}

import ReleasesContract
import AccessAudit
import AccessPolicy
import ClientKit
import Contracts
import FeatureKit
import Identity
import Inbox
import LedgerCore
import LedgerRuntime
import NodeSupport
import Notifications
import Releases
import Testing

@testable import Consent
@testable import NodeTestSupport
@testable import RecordStore

import struct LedgerCore.Digest

/// What a guardian sees and decides about, where their RelatedPerson says that it is not all.
@Suite("A guardian's scope", .features, .timeLimit(.minutes(5)))
struct GuardianScopeTests {
    /// A patient with two conditions, of which one is none of the mother's.
    private struct Stage {
        let hospital: SharingParty
        let ada: Speaking
        let mother: Speaking
        let plain: Identifier
        let hidden: Identifier

        var consents: Consents { hospital.node.access.consents }
        /// As requests of the mother come in.
        var reader: RecordReader {
            get throws {
                try hospital.node.access.reader(
                    AccessRequest(try mother.caller, purpose: .patrqt, workstation: "test"),
                    hospital.node.access.trail(), hospital.records)
            }
        }
    }

    private static let noMentalHealth = #"{"url":"except","valueCode":"psy"}"#

    private static func relate(
        _ guardian: Speaking, _ id: String, _ scope: String?, at hospital: SharingParty
    ) async throws {
        let part = scope.map {
            #","extension":[{"url":"urn:cairn:guardian-scope","extension":[\#($0)]}]"#
        }
        try await hospital.put(
            "RelatedPerson", id,
            guardian.identifier + #","patient":{"reference":"Patient/41"},"relationship":"#
                + #"[{"coding":[{"code":"MTH"}]}],"period":{"end":"2099-12-31"}"# + (part ?? ""))
    }

    private static func condition(_ code: String) -> String {
        #","subject":{"reference":"Patient/41"},"code":{"coding":"#
            + #"[{"system":"http://snomed.info/sct","code":"\#(code)"}]}"#
    }

    @Test func excludedRecordsAreHiddenFromTheGuardian() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let ada = try await Speaking(.patient, at: hospital)
        try await hospital.put("Patient", "41", ada.identifier)
        let stage = Stage(
            hospital: hospital, ada: ada, mother: try await Speaking(.guardian, at: hospital),
            plain: try await hospital.create("Condition", Self.condition("38341003")),
            hidden: try await hospital.create("Condition", Self.condition("35489007")))
        try await Self.whatWasSaidEndsWhereItSaidMore(stage)
        try await Self.reads(stage)
        try await Self.hears(stage)
        try await Self.says(stage)
        try await Self.agreesAndErases(stage)
        try await Self.othersOnlyRead(stage)
        try await Self.whatWasSaidEndsWithoutThePatient(stage)
        try await test.stop()
    }

    /// Their staff role shows them everything else as usual.
    @Test func exclusionAlsoAppliesToAGuardianOnStaff() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        try await hospital.openAllCharts()
        let mother = try await Speaking(.guardian, .nurse, at: hospital)
        try await hospital.put("Patient", "41")
        let plain = try await hospital.create("Condition", Self.condition("38341003"))
        let hidden = try await hospital.create("Condition", Self.condition("35489007"))
        try await Self.relate(mother, "mother", Self.noMentalHealth, at: hospital)
        let viewer = Viewer(hospital.node, [.guardian, .nurse], person: mother.person)
        #expect(try await viewer.search("Condition").found == ["Condition/\(plain)"])
        #expect(try await viewer.refusal("Condition/\(hidden)")?.code == .notFound)
        #expect(try await Viewer(hospital.node, [.nurse]).search("Condition").total == 2)
        try await Self.othersSaySo(viewer, hospital)
        try await test.stop()
    }

    @Test func losingTheRoleEndsAGuardiansConsentsAndKeepsTheirObjections() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let state = test.node.engine.state
        let changes = test.node.records.committer.indexer.changes
        try await hospital.put("Patient", "41")
        for leaves in [false, true] {
            let parent = try await Speaking(.guardian, at: hospital)
            try await Self.relate(parent, "\(parent.person)", nil, at: hospital)
            var said: [Digest] = []
            for forbids in [true, false] {
                var draft = ConsentDraft()
                draft.forbids = forbids
                let prepared = try await hospital.node.access.consents.prepare(
                    draft, of: "41", by: parent.person)
                said.append(try await parent.give(.open(prepared.command)))
            }
            try await TwoNodes.eventually("guardians were looked at") { changes.guarded.isEmpty }
            #expect(try state.basis(said[1])?.endedBy.isEmpty == true)

            let command: PeopleCommand =
                leaves
                ? .leave(person: parent.person, reason: "left")
                : .revokeRole(person: parent.person, role: Role.guardian.rawValue)
            _ = try await hospital.stamp("people", command.bytes, version: command.version)
            try await TwoNodes.eventually("the consent ends") {
                try state.basis(said[1])?.endedBecause == "guardianship-over"
            }
            #expect(try state.basis(said[0])?.endedBy.isEmpty == true)
        }
        try await test.stop()
    }

    private static func whatWasSaidEndsWhereItSaidMore(_ stage: Stage) async throws {
        let hospital = stage.hospital
        let mother = stage.mother
        try await relate(mother, "mother", nil, at: hospital)
        var said: [Digest] = []
        for classes in [[], ["psy"]] {
            var draft = ConsentDraft()
            draft.provision.sensitivity = classes
            let prepared = try await stage.consents.prepare(draft, of: "41", by: mother.person)
            said.append(try await mother.give(.open(prepared.command)))
        }
        // What is not understood would let her see everything.
        for scope in [#"{"url":"except","valueCode":"x"}"#, #"{"url":"acts","valueCode":"write"}"#]
        {
            await #expect(throws: NodeError.self) {
                try await relate(mother, "mother", scope, at: hospital)
            }
        }
        try await relate(mother, "mother", noMentalHealth, at: hospital)
        let state = hospital.node.engine.state
        try await TwoNodes.eventually("what she may not say any more ends") {
            try state.basis(said[1])?.endedBecause == "guardianship-over"
        }
        #expect(try state.basis(said[0])?.endedBy.isEmpty == true)
    }

    private static func reads(_ stage: Stage) async throws {
        let viewer = Viewer(stage.hospital.node, [.guardian], person: stage.mother.person)
        #expect(try await viewer.search("Condition").found == ["Condition/\(stage.plain)"])
        #expect(try await viewer.refusal("Condition/\(stage.hidden)")?.code == .notFound)
        // She counts the patient's receipts: none tells that there was something to refuse.
        let last = try required(viewer.notes.all.last)
        #expect(last.map(\.kind) == [.refusal] && last.allSatisfy { $0.subject == nil })
    }

    /// Somebody reads both, one by one.
    private static func hears(_ stage: Stage) async throws {
        let node = stage.hospital.node
        let reader = try stage.reader
        let subject = try required(reader.request.own.first)
        for record in [stage.plain, stage.hidden] {
            var note = AccessNote(.opening, of: subject, nil)
            note.records = [record]
            try await node.access.log.keep(
                AccessRequest(stage.hospital.caller, purpose: .treat, workstation: "test"), [note])
        }
        let inbox = try await node.access.notices(for: reader.request, sinceMs: nil)
        let news = try await node.access.news(
            after: NoticePlace(height: 0, receipts: 0, seenMs: 0), for: reader
        ).news.map(\.notice)
        for notices in [inbox, news] {
            #expect(notices.count { $0.kind == .read } == 1)
            let written = notices.filter { $0.kind == .written }.map(\.about)
            #expect(written.contains("\(stage.plain)") && !written.contains("\(stage.hidden)"))
        }

        // The patient hears of what a guardian reads, and nobody of their own reads.
        let ada = try node.access.reader(
            AccessRequest(try stage.ada.caller, purpose: .patrqt, workstation: "test"),
            node.access.trail(), stage.hospital.records)
        var note = AccessNote(.opening, of: subject, nil)
        note.step = .own
        for one in [reader, ada] { try await node.access.log.keep(one.request, [note]) }
        for (one, reads) in [(reader, 1), (ada, 3)] {
            let told = try await node.access.notices(for: one.request, sinceMs: nil)
            #expect(told.count { $0.kind == .read } == reads)
        }
    }

    private static func says(_ stage: Stage) async throws {
        let consents = stage.consents
        let mother = stage.mother
        var draft = ConsentDraft()
        draft.provision.sensitivity = ["psy"]
        await #expect(throws: NodeError.self) {
            try await consents.prepare(draft, of: "41", by: mother.person)
        }
        // What the patient says of it is hers alone.
        let own = try await consents.prepare(draft, of: "41", by: stage.ada.person)
        let hers = try await stage.ada.give(.open(own.command))
        await #expect(throws: NodeError.self) {
            try await mother.give(.end(hers, reason: "withdrawn"))
        }
        // All that the mother forbids is all about which she decides.
        try await stage.hospital.put("Condition", "excepted", condition("38341003"))
        var objection = ConsentDraft()
        objection.forbids = true
        objection.provision.role = Role.nurse.rawValue
        objection.exceptedRecords = ["Condition/excepted"]
        let prepared = try await consents.prepare(objection, of: "41", by: mother.person)
        // Another member does not know which record is excepted, nor who is a nurse here.
        var elsewhere = prepared.command
        elsewhere.grantee = mother.person.bytes.field
        let refusal = await #expect(throws: NodeError.self) {
            try await mother.give(.open(elsewhere))
        }
        #expect(refusal?.code == .forbidden)
        // What she forbids all of them is about the same part.
        var everywhere = ConsentDraft()
        everywhere.forbids = true
        everywhere.provision.everyone = true
        _ = try await consents.prepare(everywhere, of: "41", by: mother.person)
        let refused = try await mother.give(.open(prepared.command))
        let node = stage.hospital.node
        try await TwoNodes.eventually("she objects") { node.access.rules.mayForbid }
        let nurse = Viewer(node, [.nurse])
        #expect(try await nurse.refusal("Condition/\(stage.plain)")?.code == .notFound)
        #expect(try await nurse.refusal("Condition/\(stage.hidden)") == nil)
        let known = try await consents.all(of: "41", for: stage.ada.person)
        #expect(known.map(\.id).contains(hers))
        let said = try required(known.first { $0.id == refused })
        #expect(said.draft.untouched == ["psy"])
        // The patient sees by which law somebody spoke for them.
        let json = ConsentDocument.json(
            said.draft, subject: said.reference, stamped: (said.id, said.basis))
        #expect(String(decoding: json, as: UTF8.self).contains(#""valueCode":"MTH""#))

        // What she excepted is none of hers any more. The rest holds, and she knows of it.
        try await stage.hospital.put("Condition", "excepted", condition("35489007"))
        try await relate(mother, "mother", noMentalHealth, at: stage.hospital)
        let changes = node.records.committer.indexer.changes
        try await TwoNodes.eventually("guardians were looked at") { changes.guarded.isEmpty }
        #expect(try node.engine.state.basis(refused)?.endedBy.isEmpty == true)
        let seen = try await consents.all(of: "41", for: mother.person).map(\.id)
        #expect(seen.contains(refused) && !seen.contains(hers))
    }

    private static func agreesAndErases(_ stage: Stage) async throws {
        let hospital = stage.hospital
        let mother = stage.mother
        let policy = SignaturePolicy.and([.role(.guardian), .role(.administrator)])
        _ = try await hospital.stamp(
            "release", ReleaseContractCommand.policy(policy, openMs: 0).bytes)
        for record in [stage.plain, stage.hidden] {
            var command = WireReleaseCommand()
            command.ask.holder = hospital.member.bytes.field
            command.ask.terms = try hospital.node.access.releases.prepare(
                "Condition/\(record)", card: SealingCard(hospital.wallet).bytes,
                by: hospital.wallet.person
            ).bytes.field
            command.ask.purpose = "treat"
            command.ask.untilMs = TestNode.clock() + 3_600_000
            _ = try await hospital.stamp("release", Wire.encode(command))
        }
        let asked = try await hospital.node.access.releases.all(for: mother.person)
        #expect(asked.map(\.file) == ["Condition/\(stage.plain)/_history/1"])

        func erase(_ record: Identifier) async throws {
            let ground = ErasureGround.patientRequest.rawValue
            let act = ErasureContractCommand.request(records: [record], ground: ground, reason: nil)
            try await mother.stamp("erasure", act.bytes)
        }
        await #expect(throws: NodeError.self) { try await erase(stage.hidden) }
        try await erase(stage.plain)
    }

    private static func whatWasSaidEndsWithoutThePatient(_ stage: Stage) async throws {
        let hospital = stage.hospital
        let mother = stage.mother.person
        let state = hospital.node.engine.state
        let patient = try required(hospital.records.index.current(type: "Patient", fhirID: "41"))
        let said = try stage.consents.given(about: patient.record).filter {
            try state.basis($0).flatMap { Identifier($0.opener) } == mother
        }
        #expect(!said.isEmpty)
        for (type, id) in [("Patient", "41"), ("RelatedPerson", "mother")] {
            _ = try await hospital.records.delete(
                type: type, id: id, WriteRequest(caller: hospital.caller, reader: nil))
        }
        try await TwoNodes.eventually("it ends with what made her a guardian") {
            try said.allSatisfy { try state.basis($0)?.endedBecause == "guardianship-over" }
        }
    }

    /// She would lift her limit where she is named no more, or the RelatedPerson is gone.
    private static func othersSaySo(_ mother: Viewer, _ hospital: SharingParty) async throws {
        let records = hospital.records
        let type = GuardianMark.type
        let id = "mother"
        let unnamed = Array(
            #"{"resourceType":"\#(type)","id":"\#(id)","patient":{"reference":"Patient/41"}}"#.utf8)
        let change = await #expect(throws: NodeError.self) {
            try await records.update(type: type, id: id, body: unnamed, try mother.writing())
        }
        let deletion = await #expect(throws: NodeError.self) {
            try await records.delete(type: type, id: id, try mother.writing())
        }
        #expect(change?.code == .forbidden && deletion?.code == .forbidden)
        let nurse = try await Speaking(.nurse, at: hospital)
        let colleague = Viewer(hospital.node, [.nurse], person: nurse.person)
        let changed = try await records.update(
            type: type, id: id, body: unnamed, try colleague.writing())
        #expect(changed.effect == .updated)
    }

    private static func othersOnlyRead(_ stage: Stage) async throws {
        let carer = try await Speaking(.guardian, at: stage.hospital)
        try await relate(
            carer, "carer", #"{"url":"acts","valueCode":"read"}"#, at: stage.hospital)
        let viewer = Viewer(stage.hospital.node, [.guardian], person: carer.person)
        #expect(try await viewer.search("Condition").total == 3)
        let refusal = await #expect(throws: NodeError.self) {
            try await stage.consents.prepare(ConsentDraft(), of: "41", by: carer.person)
        }
        #expect(refusal?.code == .forbidden)
    }
}

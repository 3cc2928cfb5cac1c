import AccessAudit
import AccessPolicy
import ClientKit
import Consent
import Contracts
import FHIR
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
@testable import PatientIdentity
import RecordStore
import Testing

extension SharingParty {
    @discardableResult
    fileprivate func register(
        _ id: String, _ given: String = "Maren", number: String? = "4711", identifier: String = "",
        _ more: String = ""
    ) async throws -> Identifier {
        let national = number.map {
            #"{"system":"http://hl7.org/fhir/sid/us-ssn","value":"\#($0)"},"#
        }
        return try await put(
            "Patient", id,
            #","name":[{"family":"Castellanos","given":["\#(given)"]}],"birthDate":"1961-04-12","#
                + #""identifier":[\#(national ?? "")\#(identifier){"value":"\#(id)"}]\#(more)"#)
    }

    fileprivate func linked(to record: Identifier) throws -> Set<Identifier> {
        Set(try reader.access.links.linked(to: record).map(\.record))
    }

    fileprivate func decide(_ action: LinkAction, _ id: String, _ other: String) async throws {
        try await LinkEditor(reader: try reader).perform(action, id, other)
    }

    fileprivate func queue() async throws -> Set<PatientPair> {
        #expect(await node.reviewQueue.refresh(waiting: .seconds(60)))
        let pairs = try node.reviewQueue.pairs(for: reader, atMost: 50)
        return Set(pairs.map { PatientPair($0.one.record, $0.other.record) })
    }

    /// Shares a Patient and waits for its copy.
    @discardableResult
    fileprivate func send(_ record: Identifier, to other: SharingParty) async throws -> Digest {
        let id = try await share("\(record)", with: other.member)
        _ = try await other.wait(for: "Patient", record)
        return id
    }
}

extension Speaking {
    fileprivate var personIdentifier: String {
        #"{"system":"urn:cairn:person","value":"\#(person)"},"#
    }

    fileprivate func say(_ draft: ConsentDraft, of patient: String) async throws {
        let prepared = try await party.node.access.consents.prepare(draft, of: patient, by: person)
        _ = try await give(.open(prepared.command))
    }
}

@Suite("Patient links", .features)
struct LinkTests {
    @Test func aCopyThatAwaitsItsLinkIsNotCalledUnshared() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let local = try await hospital.register("h", number: nil)
        try await clinic.send(try await clinic.register("c", number: nil), to: hospital)
        let missing = try await hospital.reader.missing.members(asking: local)
        #expect(missing.map(\.reason) == [.unconfirmed])
        #expect(try await nodes.stopAndVerify().isEmpty)
    }

    @Test func aCopyIsLinkedUntilStaffSayOtherwise() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let local = try await hospital.register("h")
        let twin = try await hospital.register("twin", "Marena")
        let copy = try await clinic.register("c")
        let share = try await clinic.send(copy, to: hospital)
        #expect(try hospital.linked(to: local) == [copy] && hospital.linked(to: copy) == [local])
        #expect(try await hospital.queue() == [PatientPair(local, twin)])
        #expect(try hospital.reader.access.links.index.linkable().isSuperset(of: [local, copy]))
        try await hospital.decide(.unlink, "h", "twin")
        #expect(try await hospital.queue().isEmpty)

        // It holds when the copy comes anew, and a record that matches both joins neither.
        try await hospital.decide(.unlink, "h", "\(copy)")
        try await clinic.end(share)
        try await TwoNodes.eventually("the copy is gone") {
            try hospital.records.index.found(record: copy) == nil
        }
        try await clinic.send(copy, to: hospital)
        #expect(try hospital.linked(to: local).isEmpty)
        let third = try await clinic.register(
            "c2", "Maren", #","link":[{"type":"replaced-by","other":{"reference":"Patient/c"}}]"#)
        try await clinic.send(third, to: hospital)
        #expect(try hospital.linked(to: local).isEmpty && hospital.linked(to: copy) == [third])
        let refusal = await #expect(throws: NodeError.self) {
            try await hospital.decide(.link, "h", "\(third)")
        }
        #expect(refusal?.code == .conflict)

        // A confirmed link outlasts a change of name, and is not shared.
        try await hospital.decide(.link, "h", "\(copy)")
        try await hospital.register("h", "Ingrid", number: nil)
        #expect(try hospital.linked(to: local) == [copy, third])
        let later = try await hospital.put(
            "Condition", "later", #","subject":{"reference":"Patient/h"}"#)
        try await hospital.send(local, to: clinic)
        _ = try await clinic.wait(for: "Condition", later)
        #expect(try await hospital.count("Linkage") == 2)
        #expect(try await clinic.count("Linkage") == 0)
        #expect(try await nodes.stopAndVerify().isEmpty)
    }

    @Test func aQueuedCopyIsNamedUntilStaffDecide() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let here = try await hospital.register("h", "Raphael", number: nil)
        let there = try await clinic.register("c", "Rafael")
        func missing() async throws -> [Identifier?] {
            try await clinic.reader.missing.members(asking: there).map(\.patient)
        }
        try await hospital.send(here, to: clinic)
        let queued = try clinic.node.reviewQueue.copies(like: there, for: clinic.reader)
        #expect(queued.map(\.other.record) == [here] && queued.first?.comparison.given == .close)
        #expect(try await missing() == [here])
        #expect(try await clinic.reader.patients.show(patient: "c").details == "born 12 April 1961")
        try await clinic.decide(.unlink, "c", "\(here)")
        // These two nodes exchange shares but no calls, so the hospital is named as silent.
        #expect(try await missing() == [nil])
        try await nodes.stop()
    }

    @Test func aMergeIsReversibleAndErasedWithThePatient() async throws {
        let folder = try TestFolder()
        var test = try await TestNode(folder.path)
        var desk = try SharingParty(test.node, test.caller)
        let kept = try await desk.register("kept")
        let duplicate = try await desk.register("dup", "Maren", #","active":true"#)
        #expect(try desk.linked(to: kept).isEmpty)
        #expect(try await desk.queue() == [PatientPair(kept, duplicate)])

        try await desk.decide(.merge, "dup", "kept")
        try await test.stop()
        test = try await TestNode(folder.path)
        desk = try SharingParty(test.node, test.caller)
        let merged = try #require(try await desk.served("Patient", "dup"))
        #expect(merged.contains(#""active":false"#) && merged.contains("replaced-by"))
        #expect(try desk.linked(to: kept) == [duplicate])
        #expect(try await desk.served("Patient", "kept")?.contains(#""replaces""#) == true)
        let erased = try await desk.records.erasure.scope(.subject("dup"))
        #expect(erased.map(\.type).sorted() == ["Linkage", "Patient"])
        #expect(try await desk.queue().isEmpty)
        let found = try await desk.reader.patients.likelyDuplicates(
            of: JSONDocument(parsing: merged).root)
        #expect(found.map(\.row.fhirID) == ["kept"])
        await #expect(throws: NodeError.self) { try await desk.decide(.merge, "kept", "dup") }

        try await desk.decide(.unlink, "kept", "dup")
        let restored = try #require(try await desk.served("Patient", "dup"))
        #expect(restored.contains(#""active":true"#) && !restored.contains("replaced-by"))
        #expect(try await desk.served("Patient", "kept")?.contains("replaces") == false)
        #expect(try desk.linked(to: kept).isEmpty)
        #expect(try await desk.queue().isEmpty)

        try await desk.decide(.link, "dup", "kept")
        let scope = try await desk.records.erasure.scope(.subject("dup"))
        #expect(scope.map(\.type).sorted() == ["Linkage", "Patient"])
        try await desk.erase(duplicate)
        #expect(try desk.linked(to: kept).isEmpty)
        try await test.stop()
    }

    @Test func aStartComparesOnlyChangedAndLinkedPatients() async throws {
        let folder = try TestFolder()
        var test = try await TestNode(folder.path)
        var desk = try SharingParty(test.node, test.caller)
        for id in ["a", "b", "c"] { try await desk.register(id) }
        #expect(try await desk.queue().count == 3)
        try await desk.register("d")

        try await test.stop()
        test = try await TestNode(folder.path)
        desk = try SharingParty(test.node, test.caller)
        #expect(try await desk.queue().count == 6)
        #expect(test.node.reviewQueue.comparedPatients == 1)
        try await desk.decide(.link, "a", "b")
        #expect(try await desk.queue().count == 3)

        try await test.stop()
        test = try await TestNode(folder.path)
        desk = try SharingParty(test.node, test.caller)
        #expect(try await desk.queue().count == 3)
        #expect(test.node.reviewQueue.comparedPatients == 1)

        // A running node leaves nothing for a start after a crash.
        let left = try SavedQueue.take(from: test.node.records.index)
        #expect(left?.revision == nil)
        // What was saved before a write is not used.
        test.node.reviewQueue.close()
        try await desk.register("e")
        let outdated = try SavedQueue.take(from: test.node.records.index)
        #expect(outdated?.revision == nil)
        try await test.stop()
    }

    @Test func aHiddenDuplicateIsNeitherQueuedNorMatched() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let desk = try SharingParty(test.node, test.caller)
        let maren = try await Speaking(.patient, at: desk)
        try await desk.register("open")
        try await desk.register("hidden", identifier: maren.personIdentifier)
        let resource = try await desk.reader.patients.show(patient: "open").resource
        #expect(try await desk.queue().count == 1)
        var objection = ConsentDraft()
        objection.forbids = true
        try await maren.say(objection, of: "hidden")
        #expect(try await desk.queue().isEmpty)
        #expect(
            try await desk.reader.patients.likelyDuplicates(of: resource).map(\.row.fhirID) == [
                "open"
            ])
        try await test.stop()
    }

    @Test func aPatientConfirmsALinkThatMatchingWouldNotMake() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let here = try await Speaking(.patient, at: hospital)
        let there = try await Speaking(.patient, at: clinic)
        let local = try await hospital.register("h", number: nil, identifier: here.personIdentifier)
        let copy = try await clinic.register("c", "Maran", identifier: there.personIdentifier)
        try await nodes.agree()
        let subject = try #require(try hospital.records.index.subject(of: local))
        let token = PortalConsent.token(subject: subject, person: here.person)
        try await there.say(
            PortalConsent.draft(home: hospital.member, person: here.person, token: token), of: "c")
        try await TwoNodes.eventually("it is linked") { try hospital.linked(to: local) == [copy] }
        #expect(try hospital.linked(to: copy) == [local])
        // Staff have no basis for that copy.
        let patient = try await hospital.reader.patients.show(patient: "h").patient
        #expect(try await hospital.reader.patients.relations(of: patient).isEmpty)
        #expect(try hospital.node.reviewQueue.copies(like: local, for: hospital.reader).isEmpty)
        // Her person id on somebody else's Patient links nothing.
        try await hospital.register("h", "Ingrid", number: nil, identifier: here.personIdentifier)
        #expect(try hospital.linked(to: local).isEmpty && hospital.linked(to: copy).isEmpty)
        try await nodes.stop()
    }

    @Test(arguments: PolicyEnvironment.Model.allCases)
    func otherMembersLearnOfNoObjectorAndNoSensitiveCare(_ model: PolicyEnvironment.Model)
        async throws
    {
        let nodes = try await TwoNodes(sharing: model)
        let (hospital, clinic) = try await nodes.parties()
        let maren = try await Speaking(.patient, at: hospital)
        let record = try await hospital.clerk().register("h", identifier: maren.personIdentifier)
        let patient = try await hospital.reader.patients.show(patient: "h").patient
        func answer(isRequest: Bool = false) async throws -> String? {
            try await MatchResponder(links: hospital.reader.access.links)
                .match(
                    patient.registration.demographics.forOtherMembers, for: clinic.caller,
                    isRequest: isRequest)?
                .record
        }
        let revealed = model == .optIn ? nil : "\(record)"
        let events = hospital.node.access.log.count
        #expect(try await answer() == revealed)
        #expect(hospital.node.access.log.count == events + (revealed == nil ? 0 : 1))

        func mayAsk() throws -> Bool {
            try hospital.node.locator.refusal(of: patient, for: hospital.reader) == nil
        }
        #expect(try mayAsk() == (model == .optOut))
        let about = #","subject":{"reference":"Patient/h"}"#
        try await hospital.put(
            "Encounter", "e", #","status":"in-progress","class":{"code":"AMB"}"# + about)
        #expect(try mayAsk() == (model != .optIn))

        let label = #"{"system":"http://terminology.hl7.org/CodeSystem/v3-ActCode","code":"PSY"}"#
        try await hospital.put("Condition", "hidden", #","meta":{"security":[\#(label)]}"# + about)
        #expect(try await answer(isRequest: true) == nil)
        try await hospital.put("Condition", "plain", about)
        // This member has stated no kind, so it may be a specialist.
        #expect(try await answer() == nil)
        #expect(try await answer(isRequest: true) == revealed)

        var objection = ConsentDraft()
        objection.forbids = true
        objection.grantee = clinic.member
        try await maren.say(objection, of: "h")
        try await hospital.register("unmerged")
        #expect(try await answer(isRequest: true) == nil)
        try await nodes.stop()
    }
}

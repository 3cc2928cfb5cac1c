import ReleasesContract
import AccessAudit
import ClientKit
import Consent
import Contracts
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Releases
import Testing

@testable import AccessPolicy
@testable import Inbox
@testable import NodeTestSupport
@testable import Notifications

import struct LedgerCore.Digest

/// Files that several people must agree to hand out.
@Suite("Releases", .features, .timeLimit(.minutes(5)))
struct ReleaseTests {
    /// Asks for a record as the member's administrator, or as another one's.
    static func ask(
        _ record: String, at party: SharingParty, by other: SharingParty? = nil,
        lastsMs: UInt64 = 3_600_000
    ) async throws -> Digest {
        let asker = other ?? party
        let terms = try party.node.access.releases.prepare(
            record, card: SealingCard(asker.wallet).bytes, by: asker.wallet.person)
        var command = WireReleaseCommand()
        command.ask.holder = party.member.bytes.field
        command.ask.terms = terms.bytes.field
        command.ask.purpose = "treat"
        command.ask.untilMs = TestNode.clock() + lastsMs
        return try await asker.stamp("release", Wire.encode(command))
    }

    static func agree(_ id: Digest, _ person: Speaking) async throws {
        let answer = ReleaseContractCommand.answer(id, agrees: true, reason: "agreed")
        try await person.stamp("release", answer.bytes)
    }

    /// Fetches a file and opens it.
    private static func fetch(
        _ id: Digest, at party: SharingParty, by other: SharingParty? = nil
    ) async throws -> [UInt8] {
        let asker = other ?? party
        let caller = Caller(
            person: asker.wallet.person, member: asker.member,
            roles: [.administrator, .practitioner], tier: .ownKey, key: nil, evidence: .zero)
        let request = AccessRequest(caller, purpose: .hoperat, workstation: "test")
        var sealed = [UInt8]()
        for try await piece in try await party.node.access.releases.open(id, by: request) {
            sealed += piece
        }
        var opened = [UInt8]()
        try Envelope.open(with: asker.wallet) { count in
            defer { sealed.removeFirst(min(count, sealed.count)) }
            return Array(sealed.prefix(count))
        } write: {
            opened += $0
        }
        return opened
    }

    static func refusal(
        _ id: Digest, at party: SharingParty, by other: SharingParty? = nil
    ) async throws -> NodeError.Code? {
        do {
            _ = try await fetch(id, at: party, by: other)
            return nil
        } catch let error as NodeError { return error.code }
    }

    /// What is kept of an administrator who looks at what somebody else asks for.
    private static func receipt(
        ofListing record: Identifier, at party: SharingParty
    ) async throws -> String? {
        let other = try await Speaking(.administrator, at: party)
        let access = party.node.access
        let trail = party.node.access.trail()
        let request = AccessRequest(try other.caller, purpose: .hoperat, workstation: "test")
        let reader = try access.reader(request, trail, party.records)
        #expect(try await reader.access.releases.all(shownTo: reader).count == 1)
        try await trail.settle(request)
        let stored = try await party.records.read(type: "Observation", id: "\(record)", for: .rule)
        let subject = try required(stored.sidecar.patient)
        return try access.log.receipts(of: subject, newest: 1).receipts.first?.kind
    }

    /// Looks at what they are asked about.
    private static func look(_ person: Speaking) async throws {
        let access = person.party.node.access
        let trail = person.party.node.access.trail()
        let reader = try access.reader(
            AccessRequest(try person.caller, purpose: .patrqt, workstation: "test"), trail,
            person.party.records)
        #expect(try await reader.access.releases.all(shownTo: reader).count == 1)
        try await trail.settle(reader.request)
    }

    private static func inbox(_ person: Speaking) async throws -> Set<Notice.Kind> {
        let access = person.party.node.access
        let reader = try access.reader(
            AccessRequest(try person.caller, purpose: .patrqt, workstation: "test"),
            access.trail(), person.party.records)
        return Set(try await access.notices(for: reader.request, sinceMs: nil).map(\.kind))
    }

    @Test func thePatientAgreesForThemselvesAndTheFileComesOnce() async throws {
        let folder = try TestFolder()
        var test = try await TestNode(folder.path)
        var hospital = try SharingParty(test.node, test.caller)
        var ada = try await Speaking(.patient, at: hospital)
        let bob = try await Speaking(.patient, at: hospital)
        try await hospital.put("Patient", "41", ada.identifier)
        try await hospital.put("Patient", "42", bob.identifier)
        let record = try await hospital.create(
            "Observation",
            #","status":"final","code":{"text":"x"},"subject":{"reference":"Patient/41"}"#)
        let policy = SignaturePolicy.and([.role(.patient), .role(.administrator)])
        _ = try await hospital.stamp(
            "release", ReleaseContractCommand.policy(policy, openMs: 0).bytes)

        var id = try await Self.ask("Observation/\(record)", at: hospital)
        let asked = try await hospital.node.access.releases.all(for: ada.person)
        #expect(asked.map(\.awaitsYou) == [true])
        #expect(asked.first?.file == "Observation/\(record)/_history/1")
        #expect(try await hospital.node.access.releases.all(for: bob.person).isEmpty)
        // What she reads herself is no news.
        try await Self.look(ada)
        #expect(try await Self.inbox(ada) == [.releaseAwaits, .written])
        #expect(try await Self.inbox(bob) == [.written])
        #expect(try await Self.receipt(ofListing: record, at: hospital) == "listing")
        #expect(try await Self.refusal(id, at: hospital) == .conflict)
        // The ledger knows that he is a patient, and not that he is another one: he neither agrees
        // for her nor ends it.
        for agrees in [true, false] {
            let answer = ReleaseContractCommand.answer(id, agrees: agrees, reason: "other")
            await #expect(throws: NodeError.self) { try await bob.stamp("release", answer.bytes) }
        }
        try await Self.agree(id, ada)
        try await test.stop()
        test = try await TestNode(folder.path)
        hospital = try SharingParty(test.node, test.caller)
        ada = Speaking(ada, at: hospital)
        let stored = try await hospital.records.read(
            type: "Observation", id: "\(record)", for: .rule)
        #expect(try await Self.fetch(id, at: hospital) == stored.served())
        #expect(try await Self.refusal(id, at: hospital) == .gone)
        #expect(try await Self.inbox(ada).contains(.read))
        let subject = try required(stored.sidecar.patient)
        let receipts = try hospital.node.access.log.receipts(of: subject, newest: 10).receipts
        #expect(
            receipts.contains {
                $0.kind == "export" && $0.rule == "consent" && Digest($0.basis) == id
                    && $0.purpose == "treat"
            })

        // What she forbids, nobody takes along, whoever agrees, and whatever came out of it since.
        var objection = ConsentDraft()
        objection.forbids = true
        objection.provision.sensitivity = ["hiv"]
        let prepared = try await hospital.node.access.consents.prepare(
            objection, of: "41", by: ada.person)
        _ = try await ada.give(.open(prepared.command))
        try await TwoNodes.eventually("she objects") { hospital.node.access.rules.mayForbid }
        try await Self.whatSheSaidIsNoFile(prepared.command, ada, at: hospital)
        let about = #","status":"final","subject":{"reference":"Patient/41"},"code":"#
        try await hospital.put(
            "Observation", "tested",
            about + #"{"coding":[{"system":"http://loinc.org","code":"7917-8"}]}"#)
        id = try await Self.ask("Observation/tested", at: hospital)
        try await hospital.put("Observation", "tested", about + #"{"text":"x"}"#)
        try await Self.agree(id, ada)
        #expect(try await Self.refusal(id, at: hospital) == .forbidden)
        try await Self.nobodyLearnsThatSomethingIsNotHere(ada, at: hospital)
        try await test.stop()
    }

    /// Whoever asks is a patient here as well, and the ledger takes them for this one.
    @Test func thePatientCanAgreeAfterAnotherOne() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let ada = try await Speaking(.patient, at: hospital)
        try await hospital.put("Patient", "41", ada.identifier)
        let grant = PeopleCommand.grantRole(
            person: hospital.wallet.person, role: Role.patient.rawValue)
        _ = try await hospital.stamp("people", grant.bytes)
        let policy = SignaturePolicy.and([.role(.patient), .role(.administrator)])
        _ = try await hospital.stamp(
            "release", ReleaseContractCommand.policy(policy, openMs: 0).bytes)
        let dayMs: UInt64 = 86_400_000
        let id = try await Self.ask("Patient/41", at: hospital, lastsMs: 4 * dayMs)
        #expect(try await Self.refusal(id, at: hospital) == .forbidden)
        #expect(try await Self.inbox(ada).contains(.releaseAwaits))
        // Also where she asks for what is new alone, until it is too late.
        #expect(
            hospital.node.access.acts.all(sinceMs: TestNode.clock() + 2 * dayMs).map { $0.id }
                .contains(id))
        try await Self.manyReadsHideNothing(of: ada, at: hospital)
        try await Self.agree(id, ada)
        #expect(try await Self.refusal(id, at: hospital) == nil)
        try await test.stop()
    }

    /// Neither what she reads herself, nor others' reads, push out of her inbox what concerns her.
    private static func manyReadsHideNothing(
        of ada: Speaking, at hospital: SharingParty
    ) async throws {
        let patient = try await hospital.records.read(type: "Patient", id: "41", for: .rule)
        var read = AccessNote(.opening, of: patient.sidecar.patient, nil)
        let reads: [(AccessStep, Int)] = [(.ownCare, 1), (.own, 500), (.ownCare, 500)]
        for (step, count) in reads {
            read.step = step
            let caller = try step == .own ? ada.caller : hospital.caller
            try await hospital.node.access.log.keep(
                AccessRequest(caller, purpose: .treat, workstation: "test"),
                Array(repeating: read, count: count))
            let kinds = try await inbox(ada)
            #expect(kinds.contains(.read) && kinds.contains(.releaseAwaits), "\(step) \(count)")
        }
    }

    /// Other nodes have to process every command on the ledger.
    @Test func releaseCommandsAreRateLimited() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let ada = try await Speaking(.patient, at: try SharingParty(test.node, test.caller))
        var refusals: [NodeError.Code] = []
        for _ in 0...256 {
            // No command, so that nothing of it gets there.
            do { try await ada.stamp("release", [0xff]) } catch let error as NodeError {
                refusals.append(error.code)
            }
        }
        #expect(refusals.count == 257 && refusals.firstIndex(of: .busy) == 256)
        try await test.stop()
    }

    /// The ledger accepts any number of requests, also with unknown or reused terms.
    @Test func unpreparedReleaseRequestsAreHiddenFromApprovers() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let other = try await Speaking(.administrator, at: hospital)
        let policy = ReleaseContractCommand.policy(.person(other.person), openMs: 0)
        _ = try await hospital.stamp("release", policy.bytes)
        let record = try await hospital.create("Basic", #","code":{"text":"x"}"#)
        let id = try await Self.ask("Basic/\(record)", at: hospital)
        var command = WireReleaseCommand()
        command.ask = try required(hospital.node.engine.state.release(id)).asked
        _ = try await hospital.stamp("release", Wire.encode(command))
        command.ask.terms = id.bytes.field
        _ = try await hospital.stamp("release", Wire.encode(command))
        let access = hospital.node.access
        #expect(try await access.releases.all(for: other.person).map(\.id) == [id])
        #expect(try await access.releases.all(for: hospital.wallet.person).count == 3)
        try await test.stop()
    }

    /// An approved file was not fetched in time, so all approvals are needed again.
    @Test func lateApprovalDoesNotReopenAnExpiredRelease() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let policy = ReleaseContractCommand.policy(.role(.administrator), openMs: 1)
        _ = try await hospital.stamp("release", policy.bytes)
        let record = try await hospital.create("Basic", #","code":{"text":"x"}"#)
        let id = try await Self.ask("Basic/\(record)", at: hospital)
        try await Task.sleep(for: .milliseconds(100))
        #expect(try await Self.refusal(id, at: hospital) == .gone)
        let other = try await Speaking(.administrator, at: hospital)
        await #expect(throws: NodeError.self) { try await Self.agree(id, other) }
        try await test.stop()
    }

    /// What a patient forbids of one year stays here, though the record is of another one by now.
    @Test func aVersionIsHandedOutAsOfItsOwnTime() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let policy = ReleaseContractCommand.policy(.role(.administrator), openMs: 0)
        _ = try await hospital.stamp("release", policy.bytes)
        try await hospital.put("Patient", "41")
        var asked = [Digest]()
        for year in ["2019", "2021"] {
            try await hospital.put(
                "Observation", "dated",
                #","status":"final","code":{"text":"x"},"subject":{"reference":"Patient/41"},"#
                    + #""effectiveDateTime":"\#(year)-05-01""#)
            asked.append(try await Self.ask("Observation/dated", at: hospital))
        }
        let source = Digest.sha256([1])
        var rule = AccessRule(.objection, source: source, .init(.anyone))
        // The end of 2019.
        rule.provision.dataUntilMs = 1_577_836_799_999
        let patient = try await hospital.records.read(type: "Patient", id: "41", for: .rule)
        try hospital.node.access.rules.put(
            [rule], from: source, about: try required(patient.sidecar.patient))
        #expect(try await Self.refusal(asked[0], at: hospital) == .forbidden)
        #expect(try await Self.refusal(asked[1], at: hospital) == nil)
        try await test.stop()
    }

    /// All have agreed, and then the member of who asked leaves.
    @Test func releaseIsRefusedAfterTheRequestersMemberLeaves() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let state = hospital.node.engine.state
        let policy = ReleaseContractCommand.policy(.role(.administrator), openMs: 0)
        _ = try await hospital.stamp("release", policy.bytes)
        let record = try await hospital.create("Basic", #","code":{"text":"x"}"#)
        func agreed() async throws -> Digest {
            let id = try await Self.ask("Basic/\(record)", at: hospital, by: clinic)
            try await TwoNodes.eventually("the hospital is asked") { try state.release(id) != nil }
            let answer = ReleaseContractCommand.answer(id, agrees: true, reason: "agreed")
            _ = try await hospital.stamp("release", answer.bytes)
            return id
        }
        let first = try await agreed()
        let second = try await agreed()
        #expect(try await Self.refusal(first, at: hospital, by: clinic) == nil)
        _ = try await clinic.stamp("members", Act.strike(clinic.member), version: 3)
        try await TwoNodes.eventually("the clinic has left") {
            try state.member(clinic.member)?.isStruck == true
        }
        #expect(try await Self.refusal(second, at: hospital, by: clinic) == .forbidden)
        try await nodes.stop()
    }

    /// The ledger takes a question whatever terms it names, also those of what a patient said.
    private static func whatSheSaidIsNoFile(
        _ said: WireOpenBasis, _ patient: Speaking, at hospital: SharingParty
    ) async throws {
        var command = WireReleaseCommand()
        command.ask.holder = hospital.member.bytes.field
        command.ask.terms = said.terms
        command.ask.purpose = "treat"
        command.ask.untilMs = TestNode.clock() + 3_600_000
        let id = try await hospital.stamp("release", Wire.encode(command))
        let withdrawal = ReleaseContractCommand.answer(id, agrees: false, reason: "withdrawn")
        _ = try await hospital.stamp("release", withdrawal.bytes)
        let access = hospital.node.access
        // Everybody still reads what they are asked.
        _ = try await access.releases.all(for: patient.person)
        // As at a start.
        try access.releases.restore()
        #expect(access.shares.terms.contains(said.terms))
    }

    /// For nobody is the patient of it. Nor does whoever asks learn that something is here, though
    /// they are among those who agree, and the ledger takes them for the patient.
    private static func nobodyLearnsThatSomethingIsNotHere(
        _ patient: Speaking, at hospital: SharingParty
    ) async throws {
        let id = try await ask("Observation/unknown", at: hospital)
        await #expect(throws: NodeError.self) { try await agree(id, patient) }
        #expect(try await refusal(id, at: hospital) == .conflict)
        // An inbox does not read what was over before the time that it goes back to.
        let acts = hospital.node.access.acts
        let dayMs = UInt64(86_400_000)
        #expect(acts.all(sinceMs: TestNode.clock() - dayMs).map { $0.id }.contains(id))
        #expect(acts.all(sinceMs: TestNode.clock() + 2 * dayMs).isEmpty)

        let asker = hospital.wallet.person
        let grant = PeopleCommand.grantRole(person: asker, role: Role.patient.rawValue)
        _ = try await hospital.stamp("people", grant.bytes)
        let policy = ReleaseContractCommand.policy(.role(.patient), openMs: 0)
        _ = try await hospital.stamp("release", policy.bytes)
        for record in ["unknown", "tested"] {
            let id = try await ask("Observation/\(record)", at: hospital)
            #expect(try await refusal(id, at: hospital) == .forbidden)
        }
        let asked = try await hospital.node.access.releases.all(for: asker)
        #expect(asked.allSatisfy { $0.file == nil })
    }
}

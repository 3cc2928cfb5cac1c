import AccessPolicy
import ClientKit
import Contracts
import FeatureKit
import Identity
import Inbox
import LedgerCore
import NodeSupport
import Notifications
import RecordStore
import ReleasesContract
import Synchronization
import Testing

@testable import LedgerRuntime
@testable import NodeTestSupport
@testable import Releases

import struct LedgerCore.Digest

/// What happens to a file between the question and the last answer, and where an answer is lost.
@Suite("Answers about releases", .features, .timeLimit(.minutes(5)))
struct ReleaseAnswerTests {
    /// A policy that asks so many administrators.
    private static func administrators(_ count: Int) -> [UInt8] {
        let parts = Array(repeating: SignaturePolicy.role(.administrator), count: count)
        return ReleaseContractCommand.policy(.outOf(count, parts), openMs: 0).bytes
    }

    /// Each hears once that they are asked, and is asked again where their key was removed.
    @Test func approverIsNotifiedOnceAndAskedAgainAfterKeyRevocation() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let bea = try await Speaking(.administrator, at: hospital)
        let carl = try await Speaking(.administrator, at: hospital)
        _ = try await hospital.stamp("release", Self.administrators(3))
        let record = try await hospital.create("Basic", #","code":{"text":"x"}"#)
        let access = hospital.node.access
        let place = try access.newestPlace()
        let id = try await ReleaseTests.ask("Basic/\(record)", at: hospital)
        try await ReleaseTests.agree(id, bea)
        let listener = try required(access.listener(carl.person, .hoperat))
        let news = try await access.news(after: place, for: listener).news.map(\.notice.kind)
        #expect(news.filter { $0 == .releaseAwaits }.count == 1)

        func awaits(_ person: Speaking) async throws -> Bool? {
            try await access.releases.all(for: person.person).first?.awaitsYou
        }
        #expect(try await awaits(bea) == false)
        let key = try required(hospital.node.people.person(bea.person)?.keys.first?.id)
        let removal = PeopleCommand.revokeKey(person: bea.person, key: key)
        _ = try await hospital.stamp("people", removal.bytes)
        #expect(try await awaits(bea) == true)
        try await test.stop()
    }

    @Test func manyRequestsHavePagesAndATotal() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let hospital = network[0].party
            let bea = try await network[0].enrol(.administrator)
            _ = try await hospital.stamp("release", Self.administrators(2))
            let record = try await hospital.create("Basic", #","code":{"text":"x"}"#)
            for _ in 0..<51 { _ = try await ReleaseTests.ask("Basic/\(record)", at: hospital) }
            let total = try await hospital.node.access.releases.all(for: bea.id).count
            #expect(total >= 51)
            #expect(try await bea.get("/releases").shows("Showing 1 to 50 of \(total)."))
            #expect(try await bea.get("/releases?page=2").shows("51 to \(total) of \(total)."))
        }
    }

    /// The ledger names neither patient, so the nodes tell them from other patients.
    @Test func patientsAskAndAnswerWithoutBeingNamed() async throws {
        try await TestNetwork.with(["Hospital", "Clinic"]) { network in
            let hospital = network[0]
            let releases = hospital.node.access.releases
            let ada = try await hospital.enrolPatient("41")
            let asker = try await network[1].enrol(.patient)
            let stranger = try await network[1].enrol(.patient)
            try await hospital.administrator.stamp(
                "release", ReleaseContractCommand.policy(.role(.patient), openMs: 0).bytes)
            try await network.agree()
            var command = WireReleaseCommand()
            command.ask.holder = hospital.id.bytes.field
            command.ask.terms = try releases.prepare(
                "Patient/41", card: SealingCard(asker.wallet).bytes, by: asker.id
            ).bytes.field
            command.ask.purpose = "patrqt"
            command.ask.untilMs = network.nowMs + 3_600_000
            let id = try await asker.stamp("release", Wire.encode(command))
            func standing() async throws -> ReleaseService.Standing? {
                try await network.agree()
                return try await releases.all(for: asker.id).first?.standing
            }
            #expect(try await standing() == .pending)
            try await ada.stamp(
                "release", ReleaseContractCommand.answer(id, agrees: true, reason: "agreed").bytes)
            #expect(try await standing() == .approved)
            let entry = try required(network[1].node.engine.state.release(id))
            let people = [entry.person] + entry.stamps.map(\.person)
            #expect(people.map { Identifier($0) } == [nil, nil])

            let key = try ada.wallet.defaultKey.signingKey.publicKey().id
            try await hospital.administrator.stamp(
                "people", PeopleCommand.revokeKey(person: ada.id, key: key).bytes)
            let withdrawal = ReleaseContractCommand.answer(id, agrees: false, reason: "withdrawn")
            await #expect(throws: SharingParty.Refused.self) {
                try await stranger.stamp("release", withdrawal.bytes)
            }
            #expect(try await standing() == .pending)
            try await asker.stamp("release", withdrawal.bytes)
            #expect(try await standing() == .refused)
        }
    }

    /// The ledger recognizes a repeated answer. A download that failed because the ledger did not
    /// respond can be repeated once.
    @Test func answerAndDownloadCanBeRetriedAfterALostReply() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let bea = try await Speaking(.administrator, at: hospital)
        _ = try await hospital.stamp("release", Self.administrators(2))
        let record = try await hospital.create("Basic", #","code":{"text":"x"}"#)
        let id = try await ReleaseTests.ask("Basic/\(record)", at: hospital)
        try await ReleaseTests.agree(id, bea)
        let access = hospital.node.access
        let answer = ReleaseContractCommand.answer(id, agrees: true, reason: "agreed")
        try await access.releases.requireAsked(
            Intent(
                network: hospital.node.identity.genesis.digest, channel: CairnNode.channel,
                author: bea.person, notBeforeMs: 0, notAfterMs: 1, nonce: bea.person,
                contract: "release", contractVersion: 1, command: answer.bytes))

        var command = WireReleaseCommand()
        command.give.release = id.bytes.field
        let given = try await hospital.node.engine.act(
            .release, Wire.encode(command), nowMs: TestNode.clock())
        #expect(given.refusal == nil)
        #expect(try await ReleaseTests.refusal(id, at: hospital) == .gone)
        access.releases.unheard.withLock { _ = $0.insert(id) }
        #expect(try await ReleaseTests.refusal(id, at: hospital) == nil)
        #expect(try await ReleaseTests.refusal(id, at: hospital) == .gone)
        try await test.stop()
    }

    /// Two propose another policy, and one of them comes first: nobody is asked about the other.
    @Test func aPolicyThatCameTooLateAwaitsNobody() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let bea = try await Speaking(.administrator, at: hospital)
        for count in [2, 3] { _ = try await hospital.stamp("release", Self.administrators(count)) }
        let policy = ReleaseContractCommand.policy(.role(.administrator), openMs: 0)
        let next = try await hospital.stamp("release", policy.bytes)
        let releases = hospital.node.access.releases
        #expect(try await releases.all(for: bea.person).filter(\.awaitsYou).count == 2)
        try await ReleaseTests.agree(next, bea)
        #expect(try await releases.all(for: bea.person).filter(\.awaitsYou).isEmpty)
        try await test.stop()
    }

    /// Nobody can say any more whom it is about, and a patient forbids what is about them.
    @Test func aFileThatNoRecordNamesAnyMoreStays() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        _ = try await hospital.stamp("release", Self.administrators(1))
        let nurse = try await Speaking(.nurse, at: hospital)
        let body = #"{"resourceType":"Binary","contentType":"text/plain","data":"aGVsbG8="}"#
        let made = try await hospital.records.create(
            type: "Binary", body: Array(body.utf8), WriteRequest(caller: nurse.caller, reader: nil))
        let file = try required(made.row).reference
        try await hospital.put("Patient", "41")
        func name(_ attachment: String) async throws {
            try await hospital.put(
                "DocumentReference", "letter",
                #","status":"current","subject":{"reference":"Patient/41"},"#
                    + #""content":[{"attachment":\#(attachment)}]"#)
        }
        try await name(#"{"url":"\#(file)"}"#)
        let source = Digest.sha256([1])
        let patient = try await hospital.records.read(type: "Patient", id: "41", for: .rule)
        try hospital.node.access.rules.put(
            [AccessRule(.objection, source: source, .init(.anyone))], from: source,
            about: try required(patient.sidecar.patient))
        let id = try await ReleaseTests.ask(file, at: hospital)
        #expect(try await ReleaseTests.refusal(id, at: hospital) == .forbidden)
        try await name(#"{"title":"corrected"}"#)
        #expect(try await ReleaseTests.refusal(id, at: hospital) == .forbidden)
        try await test.stop()
    }
}

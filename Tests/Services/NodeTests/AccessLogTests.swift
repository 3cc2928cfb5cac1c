import AccessAudit
import AccessPolicy
import ClientKit
import Contracts
import FeatureKit
import Foundation
import Identity
import Inbox
import LedgerCore
import LedgerRuntime
import NodeSupport
import Notifications
import Proofs
import RecordStore
import StandardContracts
import Testing

@testable import NodeTestSupport

import struct LedgerCore.Digest

/// Lists of reads, whole and altered.
@Suite("Receipts of reads", .features, .timeLimit(.minutes(5)))
struct AccessLogTests {
    static func subject() -> Identifier {
        var random = SystemRandomNumberGenerator()
        return Identifier(using: &random)
    }

    static func read(
        _ subject: Identifier, _ count: Int, at node: TestNode
    ) async throws {
        let request = AccessRequest(node.caller, purpose: .treat, workstation: "ward 3")
        for _ in 0..<count {
            var note = AccessNote(.opening, of: subject, nil)
            note.records = [subject]
            try await node.node.access.log.keep(request, [note])
        }
    }

    private static func refusal(
        _ list: WireAccessList, _ verifier: AccessListVerifier
    ) -> AccessListRefusal.Reason? {
        do {
            _ = try verifier.verify(AccessListFile.bytes(list))
            return nil
        } catch { return (error as? AccessListRefusal)?.reason }
    }

    private typealias Change = (inout WireAccessList) -> Void

    /// What may be done to a list of four reads, `first` and `third` among them, and why it is
    /// refused then.
    private static func changes(
        _ first: WireAccessReceipt, _ third: WireAccessReceipt, _ foreign: WireListedAccess,
        _ other: Identifier
    ) -> [(String, AccessListRefusal.Reason, Change)] {
        [
            ("left out", .incomplete, { $0.entries.remove(at: 1) }),
            ("the last left out", .incomplete, { $0.entries.removeLast() }),
            ("all left out", .incomplete, { $0.entries = [] }),
            ("swapped", .disordered, { $0.entries.swapAt(0, 1) }),
            ("of another patient", .otherSubject, { $0.entries[1] = foreign }),
            (
                "changed", .incomplete,
                {
                    var receipt = first
                    receipt.person = Self.subject().bytes.field
                    $0.entries[0].receipt = Wire.encode(receipt).field
                }
            ),
            (
                "of somebody else", .incomplete,
                {
                    $0.entries[0].receipt = Wire.encode(first.withoutReader.rest).field
                    $0.entries[0].reader = third.withoutReader.reader.bytes.field
                }
            ),
            (
                "another's list", .incomplete,
                {
                    $0.subject = other.bytes.field; $0.entries = []
                }
            ),
        ]
    }

    @Test func aListShowsThatNothingIsLeftOut() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path + "/node", configure: { $0.accessCommitMs = nil })
        let patient = Self.subject()
        let other = Self.subject()
        let unread = Self.subject()
        try await Self.read(patient, 4, at: node)
        try await Self.read(other, 2, at: node)
        let verifier = AccessListVerifier(
            trust: .genesis(node.node.identity.genesis.bytes), contracts: .standard)
        let bytes = try await node.node.accessList(of: patient)
        let found = try verifier.verify(bytes)
        #expect(found.subject == patient && found.node == node.node.identity.node)
        #expect(found.entries.count == 4 && found.restarts == 0)
        guard case .shown(let first) = found.entries[0], case .shown(let third) = found.entries[2]
        else {
            Issue.record("they are not shown")
            return
        }
        #expect(first.workstation == "ward 3" && first.records.count == 1)
        #expect(Identifier(first.person) == node.caller.person)

        let list = try AccessListFile.read(bytes)
        let foreign = try AccessListFile.read(try await node.node.accessList(of: other))
        let changes = Self.changes(first, third, foreign.entries[0], other)
        for (what, reason, change) in changes {
            var altered = list
            change(&altered)
            #expect(Self.refusal(altered, verifier) == reason, "\(what)")
        }
        // What is withheld counts all the same.
        var withheld = list
        withheld.entries[2].digest = AccessChain.digest(of: third).bytes.field
        withheld.entries[2].receipt = Data()
        withheld.entries[2].because = "inquiry"
        #expect(Self.refusal(withheld, verifier) == nil)
        // So does what does not say who read.
        let nameless = try verifier.verify(
            try await node.node.accessList(of: patient, showsReaders: false))
        try nameless.require(continuing: found)
        guard case .shown(let read) = nameless.entries[0] else {
            Issue.record("it is not shown")
            return
        }
        #expect(read == first.withoutReader.rest && read.kind == "opening")
        #expect(read.person.isEmpty && read.roles.isEmpty && read.workstation.isEmpty)

        // One receipt has room for 64 records.
        let many = Self.subject()
        var note = AccessNote(.opening, of: many, nil)
        note.records = (0..<65).map { _ in Self.subject() }
        try await node.node.access.log.keep(
            AccessRequest(node.caller, purpose: .treat, workstation: ""), [note])
        let named = try node.node.access.log.receipts(of: many, newest: 3).receipts
        #expect(named.reversed().flatMap(\.records) == note.records.map { Data($0.bytes) })

        // Nobody read anything of this one, and that can be shown as well.
        let none = try verifier.verify(try await node.node.accessList(of: unread))
        #expect(none.entries.isEmpty)

        let log = node.node.access.log
        let page = try log.receipts(of: patient, newest: 3)
        #expect(page.total == 4 && page.receipts.map(\.number) == [4, 3, 2])
        let rest = try log.receipts(of: patient, newest: 3, before: page.nextBefore)
        #expect(rest.receipts.map(\.number) == [1] && rest.nextBefore == nil)
        #expect(try log.receipts(after: 3, limit: 2).map(\.number) == [4, 5])
        try await node.stop()
        let report = try await DataVerifier(node.directory).run()
        #expect(report.isSound, "\(report.findings)")
    }

    /// The other parent sees the audit event, and must not learn where this one lives.
    @Test func guardiansOwnReadsRecordNoIPAddress() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path, configure: { $0.accessCommitMs = nil })
        let patient = Self.subject()
        let log = node.node.access.log
        let reads: [(roles: Set<Role>, step: AccessStep?, place: String)] = [
            ([.guardian], nil, ""), ([.guardian, .nurse], .own, ""),
            ([.guardian, .nurse], .ownCare, "192.0.2.1"),
        ]
        for read in reads {
            var note = AccessNote(.opening, of: patient, nil)
            note.step = read.step
            let caller = Viewer(node.node, read.roles).caller
            try await log.keep(
                AccessRequest(caller, purpose: .treat, workstation: "192.0.2.1"), [note])
            let kept = try log.receipts(of: patient, newest: 1).receipts
            #expect(kept.map(\.workstation) == [read.place])
        }
        try await node.stop()
    }

    /// A poll for new events reads only those, and blocks no other reader.
    @Test func pagingStopsEarlyAndAllowsOtherReads() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path, configure: { $0.accessCommitMs = nil })
        let patient = Self.subject()
        let log = node.node.access.log
        try await Self.read(patient, 4, at: node)
        let page = try log.receipts(of: patient, newest: 9) { receipt in
            receipt.number <= 3 && (try? log.receipts(after: 3, limit: 1))?.count == 1
        }
        #expect(page.receipts.map(\.number) == [4, 3] && page.nextBefore == nil)
        try await node.stop()
    }

    /// The patient sees such a read, and is notified, after the member's delay for that statute, or
    /// never. It is counted either way.
    private static func duty(of member: Identifier) -> WireBasisCommand {
        var duty = WireBasisCommand()
        duty.open.kind = "duty"
        duty.open.capacity = "officer"
        duty.open.statute = "inquiry-7"
        duty.open.grantee = member.bytes.field
        duty.open.operations = ["read"]
        duty.open.purposes = ["pubhlth"]
        duty.open.terms = Digest.sha256([1]).bytes.field
        return duty
    }

    @Test func legallyRequiredReadsAreDisclosedAfterTheDelay() async throws {
        let folder = try TestFolder()
        let clock = HandClock()
        let stage = try await ErasureStage(folder.path + "/data", clock: { clock.now() })
        var duty = Self.duty(of: stage.node.node.identity.member)
        try await stage.demand {
            $0.dutyDelayDays = 30
            $0.dutyDelays = [WireDutyDelay()]
            $0.dutyDelays[0].statute = duty.open.statute
            $0.dutyDelays[0].days = WireDutyDelay.never
        }
        let node = stage.node.node
        let hospital = try SharingParty(node, stage.node.caller)
        let hidden = try await hospital.stamp("basis", Wire.encode(duty))
        duty.open.statute = "ifsg-7"
        let shown = try await hospital.stamp("basis", Wire.encode(duty))
        let ada = try await Speaking(.patient, at: hospital)
        try await hospital.put("Patient", "41", ada.identifier)
        let stored = try await hospital.records.read(type: "Patient", id: "41", for: .rule)
        let patient = try required(stored.sidecar.patient)
        let request = AccessRequest(stage.node.caller, purpose: .pubhlth, workstation: "")
        // The last one as an officer looks who has stamped nothing yet.
        let reads: [(AccessStep, Digest?)] = [
            (.duty, shown), (.ownCare, nil), (.duty, hidden), (.duty, nil),
        ]
        for (step, source) in reads {
            var note = AccessNote(.opening, of: patient, nil)
            note.step = step
            note.source = source
            try await node.access.log.keep(request, [note])
        }
        let verifier = AccessListVerifier(
            trust: .genesis(node.identity.genesis.bytes), contracts: .standard)
        let expected: [Bool: [String?]] = [
            true: ["duty", nil, "duty", "duty"], false: [nil, nil, nil, nil],
        ]
        for (isTheirs, expected) in expected {
            let list = try await node.accessList(of: patient, isTheirs: isTheirs)
            let withheld = try verifier.verify(list).entries.map { entry -> String? in
                if case .withheld(let because) = entry { because } else { nil }
            }
            #expect(withheld == expected)
        }
        let listener = try node.access.reader(
            AccessRequest(try ada.caller, purpose: .patrqt, workstation: ""), node.access.trail(),
            hospital.records)
        /// The reads of which she is told: in her inbox, and as it happens.
        func told(after place: NoticePlace) async throws -> [[String]] {
            let inbox = try await node.access.notices(for: listener.request, sinceMs: nil)
            let news = try await node.access.news(after: place, for: listener).news
            return [inbox, news.map(\.notice)].map { notices in
                notices.filter { $0.kind == .read }.map(\.about)
            }
        }
        let start = NoticePlace(height: 0, receipts: 0, seenMs: 0)
        #expect(try await told(after: start) == [["2"], ["2"]])
        let place = try node.access.newestPlace()
        clock.set(31 * 86_400_000)
        #expect(try await told(after: place) == [["1"], ["1"]])
        let later = try node.access.newestPlace()
        #expect(try await told(after: later) == [["1"], []])
        clock.set(31 * 86_400_000 + 3_600_000)
        #expect(try await told(after: later) == [["1"], []], "once")
        try await stage.node.stop()
    }

    /// If the access journal is lost, break-glass reads are audited in the folder that the operator
    /// configured, and all other reads are refused.
    @Test func breakGlassAuditEventsFallBackToASecondDisk() async throws {
        let folder = try TestFolder()
        let other = folder.path + "/other"
        func start() async throws -> TestNode {
            try await TestNode(folder.path + "/node", configure: { $0.emergencyJournal = other })
        }
        var test = try await start()
        let journal = test.directory.accessLog
        try FileManager.default.removeItem(atPath: journal)
        try Data("lost".utf8).write(to: URL(filePath: journal))
        let subject = Self.subject()
        let caller = test.caller
        let request = AccessRequest(caller, purpose: .etreat, workstation: "")
        func read(_ step: AccessStep) -> [AccessNote] {
            var note = AccessNote(.opening, of: subject, nil)
            note.step = step
            return [note]
        }
        // While the node runs, and after its next start.
        for _ in 0..<2 {
            let log = test.node.access.log
            try await log.keep(request, read(.emergency))
            #expect(FileManager.default.fileExists(atPath: other + "/reads"))
            await #expect(throws: NodeError.self) { try await log.keep(request, read(.ownCare)) }
            try await test.stop()
            test = try await start()
        }
        #expect(test.node.access.log.problem != nil)
        try await test.stop()
    }
}

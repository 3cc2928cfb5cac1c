import CLIKit
import ClientKit
import Consent
import Contracts
import Dispatch
import FeatureKit
import Foundation
import Identity
import LedgerCore
import Proofs
import Synchronization
import Testing

@testable import AccessAudit
@testable import AccessPolicy
@testable import BreakGlass
@testable import Inbox
@testable import LedgerRuntime
@testable import NodeSupport
@testable import NodeTestSupport
@testable import Notifications
@testable import RecordStore
@testable import Sharing

import struct LedgerCore.Digest

/// Audit events for reads of copies, as forwarded to the custodian.
@Suite("Reads that are told", .features, .timeLimit(.minutes(5)))
struct ToldReadTests {
    /// Somebody there opens the patient.
    private static func read(_ patient: Identifier, at party: SharingParty) async throws {
        let trail = party.node.access.trail()
        let reader = try party.node.access.reader(
            AccessRequest(party.caller, purpose: .treat, workstation: "test"), trail,
            party.records)
        _ = try await reader.read(type: "Patient", id: "\(patient)")
        try await trail.settle(reader.request)
    }

    private static func hideNames(at party: SharingParty) async throws {
        var grant = WirePeopleCommand()
        grant.grantRole.person = party.wallet.person.bytes.field
        grant.grantRole.role = Role.privacyOfficer.rawValue
        _ = try await party.stamp("people", Wire.encode(grant))
        var command = WireBasisCommand()
        command.policy.readers = "role"
        command.policy.dutyDelayDays = 30
        _ = try await party.stamp("basis", Wire.encode(command))
    }

    /// What was told already, what the node did not sign, and what it cannot know.
    private static func lies(
        to hospital: SharingParty, by clinic: SharingParty, about patient: Identifier,
        told: [WireAccessReceipt], _ receipts: () throws -> [WireAccessReceipt]
    ) async throws {
        let peer = try required(
            hospital.node.peers.nodes().first { $0.id == clinic.node.identity.node })
        var forged = try required(told.last).told
        forged.signature = Data(repeating: 0, count: 64)
        let newest = try required(told.last?.there).place
        // As after a restart here, when the journal alone says what was told.
        var batch = WireShareBatch()
        await AuditEventForwarder(hospital.node.access).mark(&batch, for: peer.id)
        #expect(batch.told == newest)
        for (place, reads) in [(WireToldPlace(), told.map(\.told)), (newest, [forged])] {
            var list = WireShareProgressList()
            list.told = place
            list.reads = reads
            _ = try await hospital.node.share(Wire.encode(list), with: peer)
        }
        #expect(try receipts().count == 3)

        // A node says nothing of people who work here, and shows a patient nothing of another one.
        var lie = try required(told.last?.there)
        lie.place.ordinal += 1
        lie.person = hospital.caller.person.bytes.field
        lie.records = [patient, try await hospital.create("Patient")].map(\.bytes.field)
        var list = WireShareProgressList()
        list.told = newest
        list.reads = [
            try WireSignedToldRead(
                lie, node: peer.id,
                signingWith: clinic.node.access.records.committer.engine.stampKey)
        ]
        _ = try await hospital.node.share(Wire.encode(list), with: peer)
        let last = try receipts().last
        #expect(last?.there == lie && last?.person.isEmpty == true)
        #expect(last?.records == [patient.bytes.field])
    }

    /// A law has records go to the other member, too. The patient is not told yet; of what staff
    /// shared she is.
    private static func handOver(
        _ patient: Identifier, from hospital: SharingParty, to clinic: Identifier,
        beside share: Digest, telling ada: AccessRequest,
        _ receipts: () throws -> [WireAccessReceipt]
    ) async throws {
        let access = hospital.node.access
        let officer = try await Speaking(.privacyOfficer, at: hospital)
        var command = WireBasisCommand()
        command.policy.dutyDelayDays = 30
        try await officer.stamp("basis", Wire.encode(command))
        var draft = ConsentDraft()
        draft.grantee = clinic
        command.open = try access.consents.prepareDuty(
            draft, statute: "inquiry-7", of: "\(patient)", by: officer.person
        ).command
        let duty = try await officer.stamp("basis", Wire.encode(command))
        try await TwoNodes.eventually("it is handed over") {
            try receipts().contains { Digest($0.basis) == duty }
        }
        let told = try await access.notices(for: ada, sinceMs: nil).map(\.about)
        #expect(told.contains("\(share)") && !told.contains("\(duty)"))
    }

    @Test func rateLimitAllowsABurstThenOnePerSecondPerMember() {
        var random = SystemRandomNumberGenerator()
        let members = [Identifier(using: &random), Identifier(using: &random)]
        let now = ContinuousClock.now
        var allowance = RateLimiter()
        let all = allowance.take(RateLimiter.most + 1, of: members[0], at: now)
        let none = allowance.take(9, of: members[0], at: now)
        let others = allowance.take(9, of: members[1], at: now)
        let later = allowance.take(9, of: members[0], at: now + .seconds(3))
        #expect(all == RateLimiter.most && none == 0 && others == 9 && later == 3)
        // Its people ask as one, however many it has.
        let people = members.map { person in
            Caller(
                person: person, member: members[0], roles: [.nurse], tier: .bearer, key: nil,
                evidence: .zero)
        }
        var asking = RateLimiter()
        #expect(throws: Never.self) {
            try asking.take(RateLimiter.most, of: people[0], at: members[1])
        }
        #expect(throws: NodeError.self) { try asking.take(9, of: people[1], at: members[1]) }
    }

    /// A patient who asks again and again does not fill the disk.
    @Test func patientsAuditEventsAreRateLimited() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        func read(_ count: Int, as role: Role) async throws {
            let caller = Caller(
                person: test.caller.person, member: test.caller.member, roles: [role],
                tier: .bearer, key: nil, evidence: .zero)
            let note = AccessNote(.opening, of: caller.person, nil)
            try await test.node.access.log.keep(
                AccessRequest(caller, purpose: .treat, workstation: ""),
                Array(repeating: note, count: count))
        }
        try await read(RateLimiter.most, as: .patient)
        await #expect(throws: NodeError.self) { try await read(60, as: .patient) }
        try await read(60, as: .nurse)
        // Two at once go through after two seconds, however often they are asked for until then.
        var isHeard = false
        for _ in 0..<100 where !isHeard {
            try await Task.sleep(for: .milliseconds(100))
            isHeard = (try? await read(2, as: .patient)) != nil
        }
        #expect(isHeard)
        try await test.stop()
    }

    /// A patient who was away for long is notified of every read. The scan runs on its own thread.
    @Test func longNotificationScansDoNotBlockWrites() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let ada = try await Speaking(.patient, at: hospital)
        let patient = try await hospital.create("Patient", ada.identifier)
        let subject = try required(hospital.records.index.subject(of: patient))
        let access = test.node.access
        try await access.log.keep(
            AccessRequest(test.caller, purpose: .treat, workstation: ""),
            Array(repeating: AccessNote(.opening, of: subject, nil), count: 600))
        let listener = try access.reader(
            AccessRequest(try ada.caller, purpose: .patrqt, workstation: ""), access.trail(),
            hospital.records)

        let gate = DispatchSemaphore(value: 0)
        let gateState = GateState()
        @Sendable func wait() { gate.wait() }
        let busy = Task(executorPreference: AccessControl.looks) { wait() }
        try await withThrowingTaskGroup(of: Bool.self) { group in
            defer { gate.signal() }
            for _ in 0..<2 {
                group.addTask {
                    let start = NoticePlace(height: 0, receipts: 0, seenMs: 0)
                    var ahead = Set<String>()
                    let news = try await access.streamedNews(
                        after: start, ahead: &ahead, hasWrites: true, for: listener
                    ).news
                    #expect(news.count { $0.notice.kind == .read } == 600)
                    return gateState.isOpen.withLock { $0 }
                }
            }
            for _ in 0..<20 { _ = try await hospital.create("Patient") }
            gateState.isOpen.withLock { $0 = true }
            gate.signal()
            for try await hasWaited in group { #expect(hasWaited) }
        }
        await busy.value
        try await test.stop()
    }

    /// Local reads are found however many events another member forwards.
    @Test func forwardedAuditEventsDoNotCrowdOutLocalOnes() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path, configure: { $0.accessCommitMs = nil })
        let node = test.node
        let log = test.node.access.log
        let patient = try await SharingParty(node, test.caller).create("Patient")
        let subject = try required(node.records.index.subject(of: patient))
        let staff = AccessRequest(test.caller, purpose: .treat, workstation: "test")
        try await log.keep(staff, [AccessNote(.opening, of: subject, nil)])
        var told = WireAccessReceipt()
        told.atMs = TestNode.clock()
        told.member = Data(repeating: 7, count: Identifier.size)
        told.purpose = PurposeOfUse.treat.rawValue
        told.kind = AccessNote.Kind.opening.rawValue
        told.subject = subject.bytes.field
        told.told.node = Data(repeating: 8, count: Identifier.size)
        for _ in 0..<20 { try await log.keep(told: Array(repeating: told, count: 256)) }
        // However many came before, each read is in the patient's list.
        let teller = try required(Identifier(told.told.node))
        #expect(try log.receipts(of: teller, newest: 1).total == 5_120)
        #expect(try log.receipts(of: subject, newest: 1).total == 5_121)

        var ada = AccessRequest(test.caller, purpose: .patrqt, workstation: "test")
        ada.own = [subject]
        let notices = try await node.access.notices(for: ada, sinceMs: nil)
        #expect(notices.count { $0.kind == .read } == 101)
        #expect(notices.contains { $0.kind == .read && $0.about == "1" })

        // Once the ledger has a root over all of it.
        _ = try await node.accessList(of: subject)
        let root = StateKey.accessRoot(of: node.identity.node).bytes
        let list = try required(
            try log.list(
                of: subject, proof: try await node.proofs.proof(ofState: root), covering: 5_121,
                toldBytes: 10_000, showsReaders: true, withheld: { _ in nil }))
        let shown = list.entries.map { !$0.receipt.isEmpty }
        #expect(shown.count == 5_121 && shown[0] && !shown[1] && shown[5_120])
        let trust = ProofTrust.genesis(node.identity.genesis.bytes)
        _ = try AccessListVerifier(trust: trust, contracts: Installation.contracts).verify(
            AccessListFile.bytes(list))
        try await test.stop()
    }

    @Test func ordinaryReadsHideNoOtherNotice() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path, configure: { $0.accessCommitMs = nil })
        let access = test.node.access
        let patient = try await SharingParty(test.node, test.caller).create("Patient")
        let subject = try required(test.node.records.index.subject(of: patient))
        let staff = AccessRequest(test.caller, purpose: .treat, workstation: "test")
        let read = AccessNote(.opening, of: subject, nil)
        var breakGlass = read
        breakGlass.step = .emergency
        let rare = [AccessNote(.erasure, of: subject, nil), AccessNote(.refusal, of: subject, nil)]
        try await access.log.keep(staff, [breakGlass] + rare)
        for _ in 0..<3 { try await access.log.keep(staff, Array(repeating: read, count: 200)) }

        var ada = AccessRequest(test.caller, purpose: .patrqt, workstation: "test")
        ada.own = [subject]
        let kinds = try await access.notices(for: ada, sinceMs: nil).map(\.kind)
        #expect(kinds.count { $0 == .read } == AccessControl.noticesMax)
        for kind in [Notice.Kind.emergencyHere, .erased, .refused, .more] {
            #expect(kinds.count { $0 == kind } == 1)
        }
        let onHome = try await access.notices(for: ada, sinceMs: nil, latestMax: 0).map(\.kind)
        #expect(onHome.contains(.emergencyHere) && !onHome.contains(.read))
        try await test.stop()
    }

    /// A user at another member fills the quota with refused requests, and then exports a file.
    @Test func refusalsDoNotUseTheQuotaForSuccessfulReads() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path, configure: { $0.accessCommitMs = nil })
        let log = test.node.access.log
        var random = SystemRandomNumberGenerator()
        let subject = Identifier(using: &random)
        let member = Identifier(using: &random)
        let guest = Caller(
            person: Identifier(using: &random), member: member, roles: [.nurse], tier: .ownKey,
            key: nil, evidence: .zero)
        let request = AccessRequest(guest, purpose: .treat, workstation: "test")
        try await log.keep(
            request, Array(repeating: AccessNote(.refusal, of: subject, nil), count: 5_000))
        try await log.keep(request, [AccessNote(.export, of: subject, nil)])
        var told = WireAccessReceipt()
        told.member = member.bytes.field
        told.kind = AccessNote.Kind.opening.rawValue
        told.subject = subject.bytes.field
        told.told.node = Data(repeating: 8, count: Identifier.size)
        try await log.keep(told: [told])
        let page = try log.receipts(of: subject, newest: 3)
        #expect(page.total == 4_098)
        #expect(page.receipts.map(\.kind) == ["opening", "export", "refusal"])
        try await test.stop()
    }

    /// As when an emergency set was opened while this node was down.
    @Test func forwardedBreakGlassReadQueuesAMail() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        let other = try await hospital.create("Patient")
        let share = try await hospital.share("\(other)", with: clinic.member)
        try await nodes.agree()
        var (list, peer) = try hospital.question(share, by: clinic)
        list.shares = []
        for (record, step) in [(patient, AccessStep.emergency), (other, .consent)] {
            var read = WireToldRead()
            read.place.ordinal = UInt64(list.reads.count + 1)
            read.place.digest = Digest.zero.bytes.field
            read.kind = AccessNote.Kind.opening.rawValue
            read.purpose = PurposeOfUse.etreat.rawValue
            read.rule = step.rawValue
            read.records = [record.bytes.field]
            list.reads.append(
                try WireSignedToldRead(
                    read, node: peer.id, signingWith: clinic.records.committer.engine.stampKey))
        }
        _ = try await hospital.node.share(Wire.encode(list), with: peer)
        #expect(Set(hospital.node.subscriptions.breakGlassMail.all.keys) == [patient])
        try await nodes.stop()
    }

    /// Each once, also over a restart, and with as much of who read as that member shows.
    @Test func aPatientHearsOfReadsAtTheOtherMember() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let person = try await Speaking(.patient, at: hospital)
        let patient = try await hospital.create("Patient", person.identifier)
        let share = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Patient", patient)
        let subject = try required(hospital.records.index.subject(of: patient))
        let log = hospital.node.access.log
        func receipts() throws -> [WireAccessReceipt] {
            try log.receipts(of: subject, newest: 100).receipts.reversed()
        }
        let gone = try receipts()
        #expect(gone.map(\.kind) == ["export"] && Digest(gone[0].basis) == share)

        try await Self.read(patient, at: clinic)
        try await TwoNodes.eventually("the read is told") { try receipts().count == 2 }
        try await nodes.stopSecond()
        try await nodes.startSecond()
        let again = try SharingParty(nodes.node, clinic.caller)
        try await nodes.connect()
        try await Self.hideNames(at: again)
        try await Self.read(patient, at: again)
        try await TwoNodes.eventually("the next one is told") { try receipts().count == 3 }
        let told = try receipts().dropFirst()
        #expect(told.map(\.there?.place.ordinal) == [1, 2])
        #expect(told.map { Identifier($0.person) } == [clinic.caller.person, nil])
        #expect(told.allSatisfy { Identifier($0.member) == clinic.member && !$0.roles.isEmpty })
        var ada = AccessRequest(hospital.caller, purpose: .patrqt, workstation: "test")
        ada.own = [subject]
        let notices = try await hospital.node.access.notices(for: ada, sinceMs: nil)
        #expect(notices.count { $0.kind == .read } == 2)

        try await Self.lies(to: hospital, by: again, about: patient, told: Array(told)) {
            try receipts()
        }

        try await Self.handOver(
            patient, from: hospital, to: again.member, beside: share, telling: ada
        ) { try receipts() }

        // What a law demanded here and there she sees later, and is told of it then.
        let access = hospital.node.access
        let listener = try access.reader(
            AccessRequest(try person.caller, purpose: .patrqt, workstation: "test"),
            access.trail(), hospital.records)
        var demanded = try required(told.last)
        demanded.rule = AccessStep.duty.rawValue
        // Of a member that would have her see it at once.
        var open = demanded
        open.member = Data(repeating: 7, count: Identifier.size)
        try await log.keep(told: [demanded, open])
        let place = try access.newestPlace()
        nodes.clocks.set(firstMs: 31 * 86_400_000, secondMs: 31 * 86_400_000)
        let news = try await access.news(after: place, for: listener).news
        #expect(news.count { $0.notice.kind == .read } == 3)
        #expect(try await nodes.stopAndVerify() == [])
    }
}

/// Whether the way is free, for several tasks.
private final class GateState: Sendable { let isOpen = Mutex(false) }

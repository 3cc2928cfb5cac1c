import AccessAudit
import AccessPolicy
import ClientKit
import Contracts
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Testing

@testable import BreakGlass
@testable import Inbox
@testable import NodeTestSupport
@testable import Notifications

import struct LedgerCore.Digest

/// Emergencies that nobody reviews.
@Suite("Escalation", .features, .timeLimit(.minutes(5)))
struct EscalationTests {
    private static let dayMs: Int64 = 86_400_000

    private static func grant(
        _ name: String, _ value: String, to person: Identifier, at hospital: SharingParty
    ) async throws {
        let grant = PeopleCommand.grantAttribute(person: person, name: name, value: value)
        _ = try await hospital.stamp("people", grant.bytes, version: 2)
    }

    /// Somebody who heads the member, and has a mail address.
    private static func head(of hospital: SharingParty) async throws -> Speaking {
        let head = try await Speaking(.auditor, at: hospital)
        try await grant("office", "head", to: head.person, at: hospital)
        try await hospital.put(
            "Practitioner", "7",
            head.identifier + #","telecom":[{"system":"email","value":"head@home.example"}]"#)
        return head
    }

    private static func breakGlass(_ test: TestNode) async throws -> Digest {
        var wanted = WireWantedPatient()
        wanted.value = "nobody"
        wanted.birthDate = "1980-05-17"
        return try await test.node.access.emergencies.breakGlass(
            wanted, reason: "unconscious", at: nil,
            by: AccessRequest(test.caller, purpose: .etreat, workstation: "")
        ).id
    }

    /// First to the reviewers, then to the member's head, or else to its administrators.
    @Test func unreviewedBreakGlassIsEscalated() async throws {
        let folder = try TestFolder()
        let clock = HandClock()
        let test = try await TestNode(folder.path, clock: { clock.now() })
        let hospital = try SharingParty(test.node, test.caller)
        let officer = try await Speaking(.privacyOfficer, at: hospital)
        let other = try await Speaking(.administrator, at: hospital)
        let head = try await Self.head(of: hospital)
        let id = try await Self.breakGlass(test)
        let access = test.node.access
        func told(_ person: Speaking) throws -> Set<Notice.Kind> {
            let notices = try access.overdueNotices(to: try person.caller, upTo: clock.now())
            return Set(notices.map(\.kind))
        }
        func standing() throws -> String? {
            try test.node.engine.state.emergency(id)?.standing(atMs: clock.now())
        }
        #expect(try standing() == "awaited")
        clock.set(4 * Self.dayMs)
        try await TwoNodes.eventually("the officer is told once more") {
            try told(officer) == [.emergencyOverdue]
        }
        #expect(try standing() == "overdue")
        #expect(try told(head).isEmpty)
        let place = try access.newestPlace()
        clock.set(7 * Self.dayMs)
        #expect(try standing() == "escalated")
        #expect(try told(head) == [.emergencyEscalated])
        #expect(try told(officer) == [.emergencyOverdue])
        #expect(try told(other) == [.emergencyOverdue])
        let listener = try required(access.listener(head.person, .hoperat))
        let news = try await access.news(after: place, for: listener).news
        #expect(news.map(\.notice.kind) == [.emergencyEscalated])
        #expect(try access.isTold(head.person, ofEscalated: "\(id)"))

        let leaves = PeopleCommand.revokeAttribute(
            person: head.person, name: "office", value: "head")
        _ = try await hospital.stamp("people", leaves.bytes, version: 2, nowMs: clock.now())
        #expect(try told(head).isEmpty)
        #expect(try !access.isTold(head.person, ofEscalated: "\(id)"))
        #expect(try told(other) == [.emergencyOverdue, .emergencyEscalated])
        // Whoever broke the glass is not told, though an administrator as well.
        #expect(try access.overdueNotices(to: test.caller, upTo: clock.now()).isEmpty)
        try await test.stop()
    }

    /// The unit is that of the person who used break-glass access.
    @Test func escalationReachesOnlyTheUnitsOwnSupervisor() async throws {
        let folder = try TestFolder()
        let clock = HandClock()
        let test = try await TestNode(folder.path, clock: { clock.now() })
        let hospital = try SharingParty(test.node, test.caller)
        try await Self.grant("unit", "icu", to: test.caller.person, at: hospital)
        func supervisor(of unit: String) async throws -> Speaking {
            let one = try await Speaking(.practitioner, at: hospital)
            try await Self.grant("office", "supervisor", to: one.person, at: hospital)
            try await Self.grant("unit", unit, to: one.person, at: hospital)
            return one
        }
        let own = try await supervisor(of: "icu")
        let other = try await supervisor(of: "lab")
        let id = try await Self.breakGlass(test)
        let access = test.node.access
        func told(_ person: Speaking) throws -> [Notice.Kind] {
            try access.overdueNotices(to: try person.caller, upTo: clock.now()).map(\.kind)
        }
        #expect(try told(own).isEmpty)
        clock.set(4 * Self.dayMs)
        try await TwoNodes.eventually("the supervisor is told") {
            try told(own) == [.emergencyEscalated]
        }
        #expect(try access.isTold(own.person, ofEscalated: "\(id)"))
        #expect(try told(other).isEmpty)
        try await test.stop()
    }

    /// The member's head may not open the inbox for weeks.
    @Test func escalationIsMailedOnce() async throws {
        let folder = try TestFolder()
        let clock = HandClock()
        let test = try await TestNode(folder.path, clock: { clock.now() })
        _ = try await Self.head(of: try SharingParty(test.node, test.caller))
        let subscriptions = test.node.subscriptions
        var written: [String] {
            subscriptions.ids.compactMap { subscriptions.entry($0)?.kept.endpoint }
        }
        var progress = Subscriptions.PeopleProgress()
        try await subscriptions.writeAboutPeople(&progress)
        _ = try await Self.breakGlass(test)
        clock.set(5 * Self.dayMs)
        try await TwoNodes.eventually("it waits for a review") {
            !test.node.access.emergencies.overdue(after: 0, upTo: clock.now()).isEmpty
        }
        try await subscriptions.writeAboutPeople(&progress)
        #expect(written.isEmpty)
        clock.set(7 * Self.dayMs)
        try await subscriptions.writeAboutPeople(&progress)
        #expect(written == ["mailto:head@home.example"])
        // Nor does a restart have it written again.
        try subscriptions.end(try required(subscriptions.ids.first))
        progress = Subscriptions.PeopleProgress()
        try await subscriptions.writeAboutPeople(&progress)
        #expect(written.isEmpty)
        try await test.stop()
    }
}

import AccessAudit
import AccessPolicy
import Contracts
import Identity
import LedgerCore
import LedgerRuntime
import SearchIndex
import Synchronization
import TestSupport
import Testing

@testable import BreakGlass
@testable import FeatureKit
@testable import Inbox
@testable import NodeSupport
@testable import NodeTestSupport
@testable import Notifications
@testable import RecordStore
@testable import Sharing
@testable import Vault
@testable import VaultSharing

import struct LedgerCore.Digest

/// Records that are opened in emergencies, at their own member and at another.
@Suite("Emergencies", .features, .timeLimit(.minutes(5)))
struct EmergencyTests {
    static let dayMs: Int64 = 86_400_000

    static func named(_ number: String) -> String {
        #","identifier":[{"value":"\#(number)"}],"birthDate":"1980-05-17""#
    }

    static func wanted(_ number: String) -> WireWantedPatient {
        var wanted = WireWantedPatient()
        wanted.value = number
        wanted.birthDate = "1980-05-17"
        return wanted
    }

    /// What the node decides about a patient's record for somebody, where an objection stands and
    /// the ledger is old.
    static func decide(
        _ party: SharingParty, _ number: String, person: Identifier,
        roles: Set<Role> = [.practitioner]
    ) throws -> AccessDecision {
        let access = party.node.access
        let row = try required(access.emergencies.find(wanted(number)).first)
        let data = try required(
            AccessedData(
                record: row.record, type: row.type, subject: row.subject, bytes: row.access))
        let caller = Caller(
            person: person, member: party.member, roles: roles, tier: .ownKey, key: nil,
            evidence: .zero)
        let objection = AccessRule(.objection, source: .zero, .init(.anyone))
        try access.rules.put([objection], from: .zero, about: try required(row.subject))
        var house = try access.environment()
        house.isCurrent = false
        house.restricted = .all
        return try access.decide(
            data, .read, for: AccessRequest(caller, purpose: .treat, workstation: ""),
            try access.caller(caller), at: house)
    }

    static func breakGlass(
        _ party: SharingParty, _ number: String, at custodian: Identifier? = nil
    ) async throws -> EmergencyOutcome {
        try await party.node.access.emergencies.breakGlass(
            wanted(number), reason: "unconscious", at: custodian ?? party.member,
            by: AccessRequest(party.caller, purpose: .etreat, workstation: ""))
    }

    /// Why somebody writes nothing whose own key stamps it.
    private static func refusal(ofRecordBy party: SharingParty) async throws -> NodeError.Code? {
        do {
            _ = try await party.stamp("records", [], reader: party.reader)
            return nil
        } catch let error as NodeError { return error.code }
    }

    @Test func remoteBreakGlassOpensRecordsToOnePersonForADay() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient", Self.named("4711"))
        let own = try await clinic.create("Patient", Self.named("4712"))
        let officer = try await Speaking(.privacyOfficer, at: clinic)
        try await nodes.agree()
        let opened = try await Self.breakGlass(clinic, "4711", at: hospital.member)
        #expect(opened.patients == ["Patient/\(patient)"] && !opened.isProvisional)
        #expect(try await clinic.served("Patient", "\(patient)") != nil)
        let decided = try Self.decide(clinic, "4711", person: clinic.caller.person)
        #expect(decided.isPermitted && decided.step == .emergency && decided.source == opened.id)
        let other = try Self.decide(clinic, "4711", person: hospital.caller.person)
        #expect(!other.isPermitted)
        // An emergency set that opens after the custodian has answered changes nothing.
        let subject = try required(hospital.records.index.subject(of: patient))
        let made = try await hospital.node.sharing.sender.emergencySet(of: subject)
        let glass = try required(
            clinic.node.access.emergencies.asking().first { $0.id == opened.id })
        try await clinic.node.sharing.receiver.take(
            try required(made).set, for: glass, of: hospital.member)
        #expect(try clinic.node.records.emergencyNote(of: opened.id) == nil)
        // There the patient hears of it, and those who look after emergencies.
        for own in [[subject], []] as [Set<Identifier>] {
            let roles: Set<Role> = own.isEmpty ? [.privacyOfficer] : [.patient]
            let caller = Caller(
                person: patient, member: hospital.member, roles: roles, tier: .ownKey, key: nil,
                evidence: .zero)
            var request = AccessRequest(caller, purpose: .patrqt, workstation: "")
            request.own = own
            let heard = try await hospital.node.access.notices(for: request, sinceMs: nil)
                .filter { $0.kind == .emergency }
            #expect(heard.map(\.about) == ["\(opened.id)"])
        }

        // Nobody looked at it for days: who broke the glass does nothing else with records.
        let access = clinic.node.access
        let desk = clinic.node.access.emergencies
        let place = try access.newestPlace()
        #expect(desk.hold(on: clinic.caller.person) == nil)
        #expect(try await clinic.served("Patient", "\(own)") != nil)
        nodes.clocks.set(firstMs: 4 * Self.dayMs, secondMs: 4 * Self.dayMs)
        #expect(desk.hold(on: clinic.caller.person) != nil)
        #expect(desk.hold(on: officer.person) == nil)
        #expect(try await Self.refusal(ofRecordBy: clinic) == .forbidden)
        for record in [own, patient] {
            #expect(try await clinic.served("Patient", "\(record)") == nil)
        }
        try await TwoNodes.eventually("the copies are purged") {
            try clinic.node.engine.state.share(opened.id)?.receipt.isEmpty == false
        }
        // Another emergency opens the records that it is about, and no others.
        _ = try await Self.breakGlass(clinic, "nobody")
        #expect(try await clinic.served("Patient", "\(own)") == nil)
        _ = try await Self.breakGlass(clinic, "4712")
        #expect(try await clinic.served("Patient", "\(own)") != nil)
        let counted = try desk.statistics(sinceMs: 0)
        #expect(counted.map(\.count) == [3] && counted.map(\.unreviewed) == [3])
        // Whoever can review it is told once more.
        let listener = try required(access.listener(officer.person, .hoperat))
        let told = try await access.news(after: place, for: listener).news.map(\.notice)
        let overdue = told.filter { $0.kind == .emergencyOverdue }
        #expect(overdue.map(\.about) == ["\(opened.id)"])
        // Whoever broke the glass is not, though an administrator as well.
        let nowMs = nodes.clocks.second()
        #expect(try access.overdueNotices(to: clinic.caller, upTo: nowMs).isEmpty)
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// By ids that the ledger shows, another member could open the records of all who have one.
    @Test func ledgerIDsCannotSelectABreakGlassPatient() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let ada = try await Speaking(.patient, at: hospital)
        let patient = try await hospital.create(
            "Patient", ada.identifier + #","birthDate":"1980-05-17""#)
        try await nodes.agree()
        for name in ["\(ada.person)", "\(ada.person)".uppercased(), "Patient/\(patient)"] {
            let opened = try await Self.breakGlass(clinic, name, at: hospital.member)
            #expect(opened.patients.isEmpty)
        }
        let subject = try required(hospital.records.index.subject(of: patient))
        let set = try await hospital.node.sharing.sender.emergencySet(of: subject)
        #expect(try required(set).identifiers.isEmpty)
        try await nodes.stop()
    }

    /// Also where another member's patient has the same number, and changed later.
    @Test func localBreakGlassListsTheLocalPatientFirst() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let own = try await clinic.create("Patient", Self.named("4716"))
        let other = try await hospital.create("Patient", Self.named("4716"))
        try await nodes.agree()
        _ = try await Self.breakGlass(clinic, "4716", at: hospital.member)
        let opened = try await Self.breakGlass(clinic, "4716")
        #expect(opened.patients == ["Patient/\(own)", "Patient/\(other)"])
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Also where the patient was registered here just now, and has scans there.
    @Test func remoteBreakGlassSendsTheRequestedPatientFirst() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient", Self.named("4715"))
        let own = try await clinic.create("Patient", Self.named("4715"))
        try await nodes.agree()
        let opened = try await Self.breakGlass(clinic, "4715", at: hospital.member)
        #expect(opened.patients == ["Patient/\(patient)", "Patient/\(own)"])
        // Nothing comes but by hand.
        nodes.link.isSilent = true
        try await TwoNodes.eventually("the clinic asks") { nodes.link.isWaitedFor }
        let desk = clinic.node.access.emergencies
        #expect(desk.problem(of: opened.id) == nil)
        desk.note(given: opened.id, hasMore: true, by: hospital.member, isAsked: true)
        #expect(desk.problem(of: opened.id) != nil)
        // The other node may begin to hand something over meanwhile.
        let beginning = Wire.encode(hospital.node.sharing.sender.nothing(for: clinic.member))
        let answer: [UInt8] = try await clinic.node.sharing.receiver.take(
            beginning, from: hospital.member)
        #expect(!answer.isEmpty)
        #expect(desk.problem(of: opened.id) != nil)
        var (progress, peer) = try hospital.question(opened.id, by: clinic)
        progress.shares[0].files = [WireWantedFile()]
        let batch = try await hospital.node.sharing.sender.answer(Wire.encode(progress), to: peer)
        #expect(!batch.file && batch.versions.count == 1)
        // Asked from both sides at once it may get two keys, and each goes with what it opens.
        let glass = try required(desk.asking().first { $0.id == opened.id })
        let keystore = hospital.records.vault.keystore
        let there = hospital.node.access.emergencies
        let terms = try required(Digest(glass.event.terms))
        try keystore.forgetTerms(terms)
        try await TwoNodes.eventually("it gets another key") {
            try there.take([glass.signed], from: peer)
            return try keystore.terms(terms) != nil
        }
        let next = try await hospital.node.sharing.sender.answer(Wire.encode(progress), to: peer)
        #expect(next.versions.count == 1 && next.keyring != batch.keyring)
        _ = try await clinic.node.sharing.receiver.take(next, from: hospital.member)
        nodes.link.isSilent = false
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Outgoing records do not delay the incoming ones, however many there are.
    @Test func outgoingSharesPauseDuringBreakGlass() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        _ = try await hospital.create("Patient", Self.named("4720"))
        let own = try await clinic.create("Patient")
        let share = try await clinic.share("\(own)", with: hospital.member)
        try await nodes.agree()
        let (progress, peer) = try clinic.question(share, by: hospital)
        let desk = clinic.node.access.emergencies
        let sender = clinic.node.sharing.sender
        nodes.link.isSilent = true
        async let opened = Self.breakGlass(clinic, "4720", at: hospital.member)
        try await TwoNodes.eventually("somebody waits") { desk.isUrgent }
        #expect(try await sender.answer(Wire.encode(progress), to: peer).share.isEmpty)
        nodes.link.isSilent = false
        _ = try await opened
        try await TwoNodes.eventually("nobody waits any more") { !desk.isUrgent }
        #expect(try await sender.answer(Wire.encode(progress), to: peer).versions.count == 1)
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// A Medication belongs to no patient, and is not sent with the prescription.
    @Test func breakGlassCopiesOfPrescriptionsNameTheMedication() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient", Self.named("4717"))
        let medicine = try await hospital.create(
            "Medication", #","code":{"text":"Warfarin \"5 mg\""}"#)
        let prescription = try await hospital.create(
            "MedicationRequest",
            #","status":"active","intent":"order","subject":{"reference":"Patient/\#(patient)"},"#
                + #""medicationReference":{"reference":"Medication/\#(medicine)"}"#)
        try await nodes.agree()
        _ = try await Self.breakGlass(clinic, "4717", at: hospital.member)
        let served = try await clinic.wait(for: "MedicationRequest", prescription)
        #expect(served.contains(#""display":"Warfarin \"5 mg\"""#), "\(served)")
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Earlier records are sent under any share; under break-glass, later ones are too.
    @Test func lostRecordDoesNotBlockBreakGlass() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient", Self.named("4719"))
        let about =
            #","status":"final","code":{"text":"x"},"subject":{"reference":"Patient/\#(patient)"}"#
        let lost = try await hospital.create("Observation", about)
        let newest = try await hospital.create("Observation", about)
        let row = try required(hospital.records.index.current(record: lost))
        try hospital.node.vault.keystore.destroy([row.locator], noting: nil) { _ in }
        _ = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Patient", patient)
        _ = try await Self.breakGlass(clinic, "4719", at: hospital.member)
        _ = try await clinic.wait(for: "Observation", newest)
        try await nodes.stop()
    }

    @Test func ownRecordsOpenWithoutTheLedgerWhichLearnsOfItAfterARestart() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await clinic.create("Patient", Self.named("4712"))
        nodes.link.isUp = false
        let opened = try await Self.breakGlass(clinic, "4712")
        #expect(opened.patients == ["Patient/\(patient)"] && opened.isProvisional)
        // A block alone is no majority's word.
        async let alone = Self.breakGlass(hospital, "4712")
        try await nodes.stopSecond()
        try await nodes.startSecond()
        let again = try SharingParty(nodes.node, clinic.caller)
        let decision = try Self.decide(again, "4712", person: clinic.caller.person)
        #expect(decision.isPermitted && decision.source == opened.id)
        // A role that is withdrawn takes it along, whatever else somebody is.
        let former = try Self.decide(
            again, "4712", person: clinic.caller.person, roles: [.patient, .registrationClerk])
        #expect(!former.isPermitted)
        let isAlone = try await alone.isProvisional
        #expect(isAlone)
        nodes.link.isUp = true
        try await TwoNodes.eventually("the ledger has it under the same id") {
            try again.node.engine.state.emergency(opened.id)?.event.number == 1
        }
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Cards print identifiers in groups, and staff in a hurry ignore case.
    @Test func identifierLookupToleratesCaseAndSpaces() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient", Self.named("AB4718"))
        let other = try await hospital.create("Patient", Self.named("cd-47.18"))
        try await nodes.agree()
        let own = try await Self.breakGlass(hospital, "CD4718")
        #expect(own.patients == ["Patient/\(other)"])
        let opened = try await Self.breakGlass(clinic, "ab 47 18 ", at: hospital.member)
        #expect(opened.patients == ["Patient/\(patient)"])
        // Each hears of it where the record is kept.
        #expect(Set(hospital.node.subscriptions.breakGlassMail.all.keys) == [other, patient])
        #expect(Set(clinic.node.subscriptions.breakGlassMail.all.keys) == [])
        #expect(try await nodes.stopAndVerify() == [])
    }
}

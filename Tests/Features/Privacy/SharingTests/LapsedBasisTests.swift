import AccessPolicy
import ClientKit
import Consent
import Contracts
import FHIR
import FeatureKit
import Identity
import LedgerCore
@testable import NodeTestSupport
import Testing
import struct LedgerCore.Digest

/// What permitted something once, will, or permits something else: at a member whose staff see
/// nobody without a basis.
@Suite("Lapsed bases", .features, .timeLimit(.minutes(5)))
struct LapsedBasisTests {
    private static let hourMs: UInt64 = 3_600_000

    /// Of one patient each.
    private enum Basis: String, CaseIterable {
        case inForce = "a consent in force"
        case revoked = "a revoked consent"
        case expired = "an expired consent"
        case early = "a consent that is not valid yet"
        case otherPurpose = "a consent for another purpose"
        case objected = "a consent under an objection"
        case episode = "an ended episode"

        /// In an hour one ends and the other begins.
        static let now: Set<Basis> = [.inForce, .expired, .episode]
        static let later: Set<Basis> = [.inForce, .early]

        var patient: String { "patient-\(Basis.allCases.firstIndex(of: self) ?? 0)" }
    }

    @Test func eachIsRefusedInReadsAndSearches() async throws {
        let folder = try TestFolder()
        let clocks = TwoNodes.Clocks()
        let test = try await TestNode(folder.path, clock: { clocks.first() })
        let hospital = try SharingParty(test.node, test.caller)
        var policy = WireBasisCommand()
        policy.policy.needsRelationship = true
        policy.policy.relationshipDays = 7
        try await Speaking(.privacyOfficer, at: hospital).stamp("basis", Wire.encode(policy))
        for basis in Basis.allCases { try await Self.open(basis, at: hospital) }

        let nurse = Viewer(test.node, [.nurse])
        func seen() async throws -> Set<Basis> {
            var seen: Set<Basis> = []
            for basis in Basis.allCases {
                let isRead = try await nurse.refusal("Patient/\(basis.patient)") == nil
                let found = try await nurse.search("Patient", "_id=\(basis.patient)")
                #expect(found.total == (isRead ? 1 : 0), "\(basis.rawValue)")
                if isRead { seen.insert(basis) }
            }
            return seen
        }
        #expect(try await seen() == Basis.now)
        clocks.set(firstMs: 2 * Int64(Self.hourMs), secondMs: 0)
        #expect(try await seen() == Basis.later)
        // The clock was ahead, and is right again.
        clocks.set(firstMs: 0, secondMs: 0)
        #expect(try await seen() == Basis.now)
        try await test.stop()
    }

    /// A clock that was ahead at a start has ended nothing, once it is right again.
    @Test func anObjectionOutlastsAClockThatWasAhead() async throws {
        let folder = try TestFolder()
        let clocks = TwoNodes.Clocks()
        var test = try await TestNode(folder.path, clock: { clocks.first() })
        let patient = try await Speaking(
            .patient, at: try SharingParty(test.node, test.caller))
        try await patient.party.put("Patient", "41", patient.identifier)
        var objection = ConsentDraft()
        objection.forbids = true
        objection.untilMs = TestNode.clock() + 30 * 24 * Self.hourMs
        let prepared = try await test.node.access.consents.prepare(
            objection, of: "41", by: patient.person)
        _ = try await patient.give(.open(prepared.command))
        try await test.stop()

        clocks.set(firstMs: 100 * 24 * Int64(Self.hourMs), secondMs: 0)
        test = try await TestNode(folder.path, clock: { clocks.first() })
        clocks.set(firstMs: 0, secondMs: 0)
        #expect(try await Viewer(test.node, [.nurse]).refusal("Patient/41") != nil)
        try await test.stop()
    }

    /// Registers a patient and opens a basis about them.
    private static func open(_ basis: Basis, at hospital: SharingParty) async throws {
        let now = TestNode.clock()
        let patient = try await Speaking(.patient, at: hospital)
        try await hospital.put("Patient", basis.patient, patient.identifier)
        var consent = ConsentDraft()
        switch basis {
        case .inForce, .revoked, .objected: break
        case .expired: consent.untilMs = now + hourMs
        case .early: consent.fromMs = now + hourMs
        case .otherPurpose: consent.provision.purposes = [PurposeOfUse.hresch.rawValue]
        case .episode:
            // Staff see whom they treated for as long as this member says: a week.
            let end = Instant.format(Int64(now) - Int64(7 * 24 * hourMs) + Int64(hourMs))
            _ = try await hospital.create(
                "Encounter",
                #","status":"finished","class":{"code":"IMP"},"period":{"end":"\#(end)"},"#
                    + #""subject":{"reference":"Patient/\#(basis.patient)"}"#)
            return
        }
        let id = try await give(consent, of: basis, patient)
        if basis == .revoked {
            let changes = hospital.node.access.rules.changes
            _ = try await patient.give(.end(id, reason: "withdrawn"))
            try await wait(for: hospital, after: changes)
        }
        guard basis == .objected else { return }
        consent.forbids = true
        _ = try await give(consent, of: basis, patient)
    }

    private static func give(
        _ consent: ConsentDraft, of basis: Basis, _ patient: Speaking
    ) async throws -> Digest {
        let access = patient.party.node.access
        let prepared = try await access.consents.prepare(
            consent, of: basis.patient, by: patient.person)
        let changes = access.rules.changes
        let id = try await patient.give(.open(prepared.command))
        try await wait(for: patient.party, after: changes)
        return id
    }

    /// Until the node holds to what was stamped.
    private static func wait(for party: SharingParty, after changes: Int) async throws {
        try await TwoNodes.eventually("the node knows of it") {
            party.node.access.rules.changes > changes
        }
    }
}

import AccessAudit
@testable import AccessPolicy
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
import Notifications
@testable import RecordStore
import Sharing
import Testing
import struct LedgerCore.Digest

extension ConsentTests {
    /// A guardianship has a legal basis and a period, both in the RelatedPerson.
    @Test func guardiansConsentEndsWithTheGuardianship() async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path)
        let hospital = try SharingParty(test.node, test.caller)
        let ward = try await hospital.put("Patient", "41")
        let consents = hospital.node.access.consents
        func relate(
            _ guardian: Speaking, _ id: String, _ code: String, _ period: String,
            to patient: String = "41"
        ) async throws {
            try await hospital.put(
                "RelatedPerson", id,
                guardian.identifier
                    + #","patient":{"reference":"Patient/\#(patient)"},"relationship":"#
                    + #"[{"coding":[{"code":"\#(code)"}]}],"period":{\#(period)}"#)
        }
        let end = #""end":"2099-12-31""#
        for (id, code, period, isOne) in [
            ("neighbour", "NBOR", end, false), ("for-ever", "GUARD", #""start":"2020""#, false),
            ("past", "GUARD", #""end":"2020-12-31""#, false), ("mother", "MTH", end, true),
            ("father", "FTH", end, true),
        ] {
            let guardian = try await Speaking(.guardian, at: hospital)
            try await relate(guardian, id, code, period)
            let prepared = try? await consents.prepare(
                ConsentDraft(), of: "41", by: guardian.person)
            #expect((prepared != nil) == isOne, "\(id)")
            guard let prepared else { continue }
            #expect(prepared.command.capacity == "guardian")
            let endMs = try #require(FHIRTime.range("2099-12-31")).highMs
            #expect(prepared.command.untilMs == 0, "the ledger would show a birthday")
            let given = try await guardian.give(.open(prepared.command))
            try await TwoNodes.eventually("it is in force") {
                consents.given(about: ward).contains(given)
            }
            let listed = try await consents.all(of: "41", for: guardian.person)
            #expect(listed.first { $0.id == given }?.draft.untilMs == UInt64(endMs))
            let changes = hospital.records.committer.indexer.changes
            try await TwoNodes.eventually("guardians were looked at") { changes.guarded.isEmpty }
            // It ends, or turns out to be another child's.
            if id == "mother" {
                try await relate(guardian, id, code, #""end":"2020-12-31""#)
            } else {
                try await relate(guardian, id, code, end, to: "42")
            }
            try await TwoNodes.eventually("it ends with the guardianship") {
                try hospital.node.engine.state.basis(given)?.endedBecause == "guardianship-over"
            }
        }
        try await Self.aRecordForbidsNothingAndSaysSo(hospital)
        try await Self.nobodyOrdersForThemselves(hospital)
        try await Self.whoIsElsewhereIsNotForbiddenInVain(hospital)
        try await test.stop()
    }
}

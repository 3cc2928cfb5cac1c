import Backup
import ClientKit
import Erasure
import FHIR
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import Proofs
import RecordStore
import Sharing
import Testing
import struct LedgerCore.Digest

extension ErasureTests {
    @Test func aLegalHoldStopsItUntilItIsLifted() async throws {
        try await ErasureStage.with { stage in
            let (patient, observations) = try await stage.patient()
            let target = ErasureTarget.record("Observation/\(observations[0])")
            let records = try await stage.records.erasure.scope(.record("Patient/\(patient)"))
            let hold = try await stage.give(
                .hold(records: records.map(\.record), patients: true, reason: "lawsuit"))
            #expect(hold.refusal == nil)
            // The observation is held with its patient, and so is a file that comes later.
            let file = try await stage.create("Binary", #","contentType":"text/plain""#)
            _ = try await stage.create(
                "DocumentReference",
                #","status":"current","subject":{"reference":"Patient/\#(patient)"},"#
                    + #""content":[{"attachment":{"url":"Binary/\#(file)"}}]"#)
            for held in [target, .record("Binary/\(file)")] {
                await #expect {
                    try await stage.erase(held)
                } throws: {
                    ($0 as? ErasureStage.Refused)?.reason.contains("legal-hold") == true
                }
            }
            #expect(await stage.problem("Observation", observations[0]) == nil)
            #expect(try await stage.give(.lift(hold.id, reason: "settled")).refusal == nil)
            _ = try await stage.erase(target)
            #expect(await stage.problem("Observation", observations[0])?.code == .gone)
        }
    }

    @Test func retentionScheduleBlocksExpiryButNotAnOrder() async throws {
        try await ErasureStage.with { stage in
            let (_, observations) = try await stage.patient()
            var rule = WireRetentionRule()
            rule.type = "observation"
            rule.trigger = "change"
            rule.years = 10
            #expect(try await stage.give(.retention([rule])).refusal == nil)
            let target = ErasureTarget.record("Observation/\(observations[0])")
            await #expect {
                try await stage.erase(target, ground: "retention-ended")
            } throws: {
                ($0 as? ErasureStage.Refused)?.reason.contains("10 years from change") == true
            }
            _ = try await stage.erase(target, ground: "order")
        }
    }

    /// The retention schedule does not apply to what patients wrote, and authorship is verified.
    @Test func patientAuthoredGroundCoversOnlyPatientsOwnWrites() async throws {
        try await ErasureStage.with { stage in
            let person = stage.authoring.wallet.person
            let role = try stage.authoring.people {
                $0.grantRole.person = person.bytes.field
                $0.grantRole.role = Role.patient.rawValue
            }
            #expect(await stage.authoring.submit([role]) == [nil])
            let own = try await stage.create(
                "Patient",
                #","identifier":[{"system":"\#(Records.personSystem)","value":"\#(person)"}]"#)
            let diary = try await stage.create(
                "Observation",
                #","status":"final","code":{"text":"x"},"subject":{"reference":"Patient/\#(own)"}"#)
            let (_, observations) = try await stage.patient()
            var rule = WireRetentionRule()
            rule.type = "observation"
            rule.trigger = "change"
            rule.years = 10
            #expect(try await stage.give(.retention([rule])).refusal == nil)
            await #expect {
                try await stage.erase(
                    .record("Observation/\(observations[0])"), ground: "patient-authored")
            } throws: {
                ($0 as? ErasureStage.Refused)?.reason.contains("not written by its patient") == true
            }
            _ = try await stage.erase(.record("Observation/\(diary)"), ground: "patient-authored")
            #expect(await stage.problem("Observation", diary)?.code == .gone)
        }
    }
}

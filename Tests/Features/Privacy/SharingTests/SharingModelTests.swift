import AccessPolicy
import Contracts
import FeatureKit
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Testing

/// The preconditions that each sharing model sets for a share by staff.
@Suite("The network's sharing model", .features, .timeLimit(.minutes(5)))
struct SharingModelTests {
    private static let shared: [PolicyEnvironment.Model: [String]] = [
        .optIn: [], .optOut: ["treated", "other"], .relationship: ["treated"],
    ]

    @Test(arguments: PolicyEnvironment.Model.allCases)
    func sharingModelLimitsWhatStaffMayShare(_ model: PolicyEnvironment.Model) async throws {
        let folder = try TestFolder()
        let test = try await TestNode(folder.path, configure: { $0.founding.sharing = model })
        let hospital = try SharingParty(test.node, test.caller)
        let clerk = try await hospital.clerk()
        for id in ["treated", "other"] { try await clerk.put("Patient", id) }
        func visit(_ status: String) async throws {
            try await hospital.put(
                "Encounter", "visit",
                #","status":"\#(status)","class":{"code":"IMP"},"#
                    + #""subject":{"reference":"Patient/treated"}"#)
        }
        try await visit("in-progress")
        var shared: [String] = []
        for id in ["treated", "other"] {
            let patient = try await hospital.records.read(type: "Patient", id: id, for: .rule).row
            do {
                try test.node.access.requireMayShare(patient, by: test.caller)
                shared.append(id)
            } catch let error as NodeError { #expect(error.code == .forbidden) }
        }
        #expect(shared == Self.shared[model])
        // It counts when the share is stamped, too. To the member itself the ledger refuses it.
        let share = try hospital.prepare("treated", with: hospital.member)
        for (status, isTreated) in [("in-progress", true), ("entered-in-error", false)] {
            try await visit(status)
            var mayShare = true
            do {
                _ = try await hospital.stamp("sharing", share, reader: hospital.reader)
            } catch let error as NodeError where error.code == .forbidden {
                mayShare = false
            } catch is SharingParty.Refused {}
            #expect(mayShare == (model == .optOut || model == .relationship && isTreated))
        }
        try await test.stop()
    }
}

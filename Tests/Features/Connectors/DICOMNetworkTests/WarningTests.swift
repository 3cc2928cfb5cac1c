@testable import DICOMNetwork
import FeatureKit
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import Testing
import Vault

/// Faults that leave the listener running.
@Suite(.features) struct WarningTests {
    @Test func aUserWhoIsNotEnrolledIsReported() async throws {
        try await DICOMStage.with({ $0.peers["CT1"]?.user = .random() }) { stage in
            #expect(
                stage.member.node.services.all(UnknownUsers.self).flatMap(\.paths) == [
                    "dicom.peers.CT1.user"
                ])
            let reply = try await stage.radiographer.get("/readyz")
            #expect(reply.status == 200 && reply.text.contains("dicom.peers is not enrolled"))
        }
    }

    @Test func theWorklistSaysWhenCopiesAreWithheld() async throws {
        try await DICOMStage.with(others: ["Clinic"]) { stage in
            for (member, name) in [(stage.member, "Local"), (stage.network[1], "Referred")] {
                try await member.put("Patient", name, #","name":[{"family":"\#(name)"}]"#)
                _ = try await member.enrol(.practitioner).save(
                    "/new-order/\(name)",
                    ["test": "24627-2", "priority": "stat", "performer": "\(stage.member.id)"])
            }
            func mentions() async throws -> [Bool] {
                let said = try await stage.call("findscu", "-d -W -k PatientName")
                return ["[Local", "0x0000: Success", "[Referred", "may be missing"].map {
                    said.contains($0)
                }
            }
            try await stage.network.eventually("both orders are listed") {
                try await mentions() == [true, true, true, false]
            }
            try await stage.network.stop(stage.network[1])
            stage.member.clock.pass(2 * 3_600_000)
            #expect(try await mentions() == [true, true, false, true])
        }
    }
}

import AccessAudit
import AccessPolicy
import Contracts
import FHIR
@testable import FeatureKit
import Identity
import LedgerCore
import NodeSupport
@testable import RecordStore
import Testing
import Vault
import struct LedgerCore.Digest

extension ErasureStage {
    /// Has the privacy officer say what the member demands of its staff.
    func demand(_ change: (inout WireAccessPolicy) -> Void) async throws {
        var command = WireBasisCommand()
        command.policy.readers = "name"
        change(&command.policy)
        let intent = authoring.intent("basis", Wire.encode(command)).bytes
        let stamp = try EStamp(
            intent: Intent.id(of: intent), purpose: .author,
            signingWith: authoring.wallet.defaultKey.signingKey)
        let item = SubmittedItem(
            intentBytes: intent, stamps: [stamp], contents: [], idempotencyKey: nil)
        #expect(await authoring.submit([item]) == [nil])
    }
}

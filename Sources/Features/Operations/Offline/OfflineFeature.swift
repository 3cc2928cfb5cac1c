import Consent
import FHIR
package import FeatureKit
import NodeSupport
import OfflineWrites
import RecordStore

/// What people and monitors see of a site that takes writes while it is offline.
package enum OfflineFeature: NodeFeature {
    package static let requiredServices: [any Sendable.Type] = [OfflineWithdrawals.self]

    package static func open(_ context: NodeContext) {
        let withdrawals = context.services[OfflineWithdrawals.self]
        context.services.add(OutboxWatch(records: context.records, withdrawals: withdrawals))
    }
}

private struct OutboxWatch: HealthSource, ErasureParticipant {
    let records: Records
    let withdrawals: OfflineWithdrawals

    var healthWarnings: [String] {
        let refused = withdrawals.waiting.count { $0.refusal != nil }
        var lines = [refused == 0 ? nil : "withdrawals to be signed again: \(refused); see /outbox"]
        if let status = records.outbox?.status {
            lines += [
                status.offlineSinceMs.map {
                    "offline since " + Instant.format(Int64(clamping: $0))
                },
                "outbox: \(status.waiting) waiting, \(status.held) held",
                status.problem.map { "no offline writes: \($0.message)" },
                status.warning.map { "outbox: \($0)" },
            ]
        }
        return lines.compactMap(\.self)
    }

    func confirmErased() throws {
        guard try records.outbox?.keepsErasedData() == true else { return }
        throw ErasurePending("offline writes about erased records await a decision at /outbox")
    }
}

package import CairnKit
import Consent

/// What people and monitors see of a site that takes writes while it is offline.
package enum OfflineFeature: NodeFeature, StoreOwner {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any LogInPageContributor.Type).self, (any NodeFeature.Type).self,
        (any PageContributor.Type).self, (any SiteNoticeContributor.Type).self,
        (any StoreOwner.Type).self,
    ]

    package static let stores = [OfflineRevocations.declaration]
    package static let requiredServices: [any Sendable.Type] = [OfflineWithdrawals.self]

    package static func open(_ context: NodeContext) throws {
        let revocations = try OfflineRevocations(context)
        context.services.add(
            revocations, as: (any BackgroundWorker).self, (any BlockObserver).self,
            (any ChannelValidator).self, (any IntentValidator).self,
            (any OfflineCommandHandler).self)
        let withdrawals = context.services[OfflineWithdrawals.self]
        context.services.add(
            OutboxWatch(
                records: context.records, withdrawals: withdrawals, revocations: revocations),
            as: (any HealthSource).self)
    }
}

private struct OutboxWatch: HealthSource {
    let records: Records
    let withdrawals: OfflineWithdrawals
    let revocations: OfflineRevocations

    var healthWarnings: [String] {
        let refused = withdrawals.waiting.count { $0.refusal != nil }
        var lines = [refused == 0 ? nil : "withdrawals to be signed again: \(refused); see /outbox"]
        let unsigned = revocations.waiting.count { $0.refusal != nil }
        if unsigned > 0 { lines.append("revocations to be signed again: \(unsigned); see /outbox") }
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
}

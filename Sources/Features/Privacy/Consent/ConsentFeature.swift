package import AccessPolicy
package import FeatureKit
package import LedgerCore
import NodeSupport

/// What patients permit and forbid, and what laws demand.
package enum ConsentFeature: NodeFeature, StoreOwner {
    package static let stores = [OfflineWithdrawals.declaration]

    package static func open(_ context: NodeContext) throws {
        let consents = Consents(context)
        context.services.add(consents)
        context.services.add(try OfflineWithdrawals(context, consents))
    }
}

extension AccessControl {
    /// Consents, objections and legal duties.
    package var consents: Consents { services[Consents.self] }
}

extension Consents: AccessRuleSource {}

extension Consents: BlockObserver {
    package var stage: BlockStage { .consents }
}

extension Consents: IntentValidator {
    package func validate(_ intent: Intent, _ stamps: [EStamp], _ reader: RecordReader?)
        async throws
    {
        try await records.requireSpeaker(intent, stamps)
    }
}

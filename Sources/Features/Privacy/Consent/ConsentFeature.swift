package import AccessPolicy
package import FeatureKit
package import LedgerCore
import NodeSupport

/// What patients permit and forbid, and what laws demand.
package enum ConsentFeature: NodeFeature {
    package static func open(_ context: NodeContext) { context.services.add(Consents(context)) }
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

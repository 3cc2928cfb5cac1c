package import CairnKit

/// What patients permit and forbid, and what laws demand.
package enum ConsentFeature: NodeFeature, StoreOwner {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any PageContributor.Type).self, (any StoreOwner.Type).self,
    ]

    package static let stores = [OfflineWithdrawals.declaration]

    package static func open(_ context: NodeContext) throws {
        let consents = Consents(context)
        context.services.add(
            consents, as: (any AccessRuleSource).self, (any BlockObserver).self,
            (any IntentValidator).self)
        context.services.add(
            try OfflineWithdrawals(context, consents), as: (any BackgroundWorker).self,
            (any BlockObserver).self, (any IntentValidator).self, (any OfflineCommandHandler).self)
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
        try await records.authority.requireSpeaker(intent, stamps, access)
    }
}

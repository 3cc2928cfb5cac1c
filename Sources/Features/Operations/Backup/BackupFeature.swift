package import CairnKit
import Erasure

/// Backup and restore of a data directory, the review of what a restore has lost, and undo.
package enum BackupFeature: NodeFeature, StoreOwner {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any DataChecker.Type).self,
        (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any PageContributor.Type).self, (any StoreOwner.Type).self,
    ]
    package static let requiredServices: [any Sendable.Type] = [Eraser.self, MemberCalls.self]

    package static let stores = [LostRecords.Period.declaration, LostRecords.Review.declaration]

    package static func open(_ context: NodeContext) throws {
        context.services.add(
            try LostRecords(context), as: (any HealthSource).self, (any MemberCallHandler).self,
            (any RecordLossSource).self, (any BackgroundWorker).self)
        context.services.add(
            HeldVersions(records: context.records, eraser: context.services[Eraser.self]),
            as: (any MemberCallHandler).self)
        context.services.add(
            VersionRecovery(context), as: (any BackgroundWorker).self, (any ErasureParticipant).self
        )
    }
}

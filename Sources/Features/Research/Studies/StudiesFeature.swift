import AuditReports
package import CairnKit
import StudiesContract

/// Studies that members approve, and patients' choices about research.
package enum StudiesFeature: NodeFeature, StoreOwner, BackupParticipant, ContractProvider {
    package static let extensionPoints: [Any.Type] = [
        (any BackupParticipant.Type).self, (any CommandProvider.Type).self,
        (any ContractProvider.Type).self, (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any PageContributor.Type).self,
        (any StoreOwner.Type).self,
    ]

    package static let contract: any LedgerContract.Type = StudyContract.self

    package static let stores = [UseFiles.declaration]
    package static let backupFolders = [UseLog.formerFolder]

    package static func open(_ context: NodeContext) throws {
        let service = try StudyService(context)
        context.services.add(service, as: (any IntentValidator).self)
        context.services.add(service.roster, as: (any BlockObserver).self)
        context.services.add(
            service.uses, as: (any DeferredAuditSource).self, (any ErasureParticipant).self)
        try service.uses.addMigration(context)
    }
}

extension CairnNode {
    /// Studies, their budgets, and the patients who take part.
    package var studies: StudyService { services[StudyService.self] }
}

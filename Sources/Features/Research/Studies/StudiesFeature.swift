package import FeatureKit
import NodeSupport

/// Studies that members approve, and patients' choices about research.
package enum StudiesFeature: NodeFeature, StoreOwner, BackupParticipant {
    package static let stores = [UseFiles.declaration]
    /// Until they are migrated, and so that an old backup is restored.
    package static let backupFolders = [
        BackupFolder(UseFiles.formerFolderName, precedesChain: true)
    ]

    package static func open(_ context: NodeContext) throws {
        let service = try StudyService(context)
        context.services.add(service)
        context.services.add(service.roster)
        context.services.add(service.uses)
    }
}

extension CairnNode {
    /// Studies, their budgets, and the patients who take part.
    package var studies: StudyService { services[StudyService.self] }
}

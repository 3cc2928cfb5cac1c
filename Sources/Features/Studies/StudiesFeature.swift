package import FeatureKit
import NodeSupport

/// Studies that members approve, and patients' choices about research.
package enum StudiesFeature: NodeFeature {
    package static func open(_ context: NodeContext) {
        let service = StudyService(context)
        context.services.add(service)
        context.services.add(service.roster)
        context.services.add(service.uses)
    }
}

extension StudiesFeature: BackupParticipant {
    /// Before the chain, so that the copy has the study of every use.
    package static let backupFolders = [BackupFolder(UseLog.folderName, precedesChain: true)]
}

extension CairnNode {
    /// Studies, their budgets, and the patients who take part.
    package var studies: StudyService { services[StudyService.self] }
}

package import FeatureKit
import NodeSupport

/// Regression across members, and second opinions.
package enum ModelsFeature: NodeFeature {
    package static func open(_ context: NodeContext) {
        let store = ModelStore(context)
        context.services.add(store)
        context.services.add(FitService(context, store))
    }
}

extension ModelsFeature: BackupParticipant {
    package static let backupFolders = [BackupFolder(ModelStore.folderName)]
}

extension CairnNode {
    var models: ModelStore { services[ModelStore.self] }
    var fits: FitService { services[FitService.self] }
}

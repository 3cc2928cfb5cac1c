package import FeatureKit
import NodeSupport

/// De-identified tables for approved studies. Each member de-identifies its own records, and the
/// researcher's node runs views on the result.
package enum ExtractsFeature: NodeFeature {
    package static func open(_ context: NodeContext) {
        context.services.add(ExtractSource(context))
        context.services.add(ExtractService(context))
    }
}

extension ExtractsFeature: BackupParticipant {
    package static let backupFolders = [BackupFolder(ExtractPermits.folderName)]
}

extension CairnNode {
    var extracts: ExtractService { services[ExtractService.self] }
    var extractSource: ExtractSource { services[ExtractSource.self] }
}

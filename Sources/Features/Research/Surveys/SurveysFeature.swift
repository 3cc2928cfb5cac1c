package import CairnKit
package import FoundationEssentials

/// Patients rate a treatment or report side effects anonymously, with blindly signed tokens.
package enum SurveysFeature: NodeFeature, StoreOwner {
    package static let extensionPoints: [Any.Type] = [
        (any BackupParticipant.Type).self, (any CommandProvider.Type).self,
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
        (any PageContributor.Type).self, (any StoreOwner.Type).self,
    ]

    package static let stores = [SurveyService.declaration]

    package static func open(_ context: NodeContext) throws {
        let service = try SurveyService(context)
        let directory = context.configuration.directory
        context.services.add(service, as: (any ErasureParticipant).self)
        // Only the primary closes surveys after a restore. A replica gets its primary's surveys.
        let isMarked = FileSystem.exists(marker(directory))
        if isMarked || FileSystem.exists(directory.restored), service.isPrimary {
            for survey in try service.all() { _ = try service.close(survey.id, as: .restored) }
        }
        if isMarked { try FileSystem.remove(marker(directory)) }
    }
}

/// A restore closes all surveys. It forgets the tokens issued and spent since the backup, so people
/// could answer twice, and new results could differ from those seen before by a single answer.
extension SurveysFeature: BackupParticipant {
    package static let backupFolders: [BackupFolder] = []

    package static func didRestore(_ draft: DataDirectory, from backup: String?, of node: Data)
        throws
    {
        guard FileSystem.exists(folder(draft)) else { return }
        try FileSystem.writePrivate([], to: marker(draft))
    }

    private static func folder(_ directory: DataDirectory) -> String {
        "\(directory.path)/\(SurveyService.declaration.path)"
    }

    private static func marker(_ directory: DataDirectory) -> String {
        folder(directory) + "/restored"
    }
}

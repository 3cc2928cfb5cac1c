import Backup
import Inbox
import Releases
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            BackupFeature.self,
            ReleasesFeature.self,
            InboxFeature.self,
        ])
    }
}

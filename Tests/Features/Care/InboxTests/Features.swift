import AuditReports
import Backup
import Inbox
import Receivers
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            BackupFeature.self,
            ReceiversFeature.self,
            InboxFeature.self,
            AuditReportsFeature.self,
            TerminologyFeature.self,
        ])
    }
}

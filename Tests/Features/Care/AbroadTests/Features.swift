import Abroad
import AuditReports
import Backup
import Bridges
import Channels
import FHIROperations
import Portal
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            BackupFeature.self,
            AuditReportsFeature.self,
            FHIROperationsFeature.self,
            PortalFeature.self,
            ChannelsFeature.self,
            BridgesFeature.self,
            AbroadFeature.self,
        ])
    }
}

import AuditReports
import Backup
import Corrections
import FHIROperations
import Orders
import PeerSupport
import Portal
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            BackupFeature.self,
            OrdersFeature.self,
            AuditReportsFeature.self,
            FHIROperationsFeature.self,
            PortalFeature.self,
            CorrectionsFeature.self,
            PeerSupportFeature.self,
            TerminologyFeature.self,
        ])
    }
}

import Accounts
import Backup
import Channels
import Devices
import Governance
import HL7v2
import Imaging
import IntakeQueue
import PatientIdentity
import Replicas
import Portal
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            ReplicasFeature.self,
            BackupFeature.self,
            PortalFeature.self,
            PatientIdentityFeature.self,
            ChannelsFeature.self,
            IntakeQueueFeature.self,
            HL7v2Feature.self,
            ImagingFeature.self,
            DevicesFeature.self,
            GovernanceFeature.self,
            AccountsFeature.self,
        ])
    }
}

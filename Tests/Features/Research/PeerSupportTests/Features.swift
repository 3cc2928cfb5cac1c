import AuditReports
import Backup
import Channels
import Cohorts
import Corrections
import EPCIS
import FHIROperations
import Formulary
import Inbox
import Orders
import PatientHome
import PeerSupport
import Portal
import Prescriptions
import Studies
import SupplyChain
import Terminology
import Testing
import Trials

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            BackupFeature.self,
            InboxFeature.self,
            OrdersFeature.self,
            AuditReportsFeature.self,
            FHIROperationsFeature.self,
            PatientHomeFeature.self,
            PortalFeature.self,
            CorrectionsFeature.self,
            ChannelsFeature.self,
            EPCISFeature.self,
            SupplyChainFeature.self,
            FormularyFeature.self,
            PrescriptionsFeature.self,
            StudiesFeature.self,
            CohortsFeature.self,
            TrialsFeature.self,
            PeerSupportFeature.self,
            TerminologyFeature.self,
        ])
    }
}

import Accounts
import AuditReports
import Backup
import Care
import Channels
import EPCIS
import FHIROperations
import Formulary
import Governance
import Inbox
import Insurance
import Offline
import Orders
import PatientIdentity
import Portal
import Prescriptions
import Programs
import Setup
import SupplyChain
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            SetupFeature.self,
            BackupFeature.self,
            InboxFeature.self,
            OrdersFeature.self,
            AuditReportsFeature.self,
            FHIROperationsFeature.self,
            PortalFeature.self,
            CareFeature.self,
            PatientIdentityFeature.self,
            ChannelsFeature.self,
            EPCISFeature.self,
            SupplyChainFeature.self,
            FormularyFeature.self,
            PrescriptionsFeature.self,
            InsuranceFeature.self,
            TerminologyFeature.self,
            OfflineFeature.self,
            GovernanceFeature.self,
            AccountsFeature.self,
            ProgramsFeature.self,
        ])
    }
}

import Accounts
import AuditReports
import Backup
import Channels
import EPCIS
import FHIROperations
import Formulary
import Governance
import Inbox
import IntakeQueue
import KeyEscrow
import Orders
import PatientHome
import PatientIdentity
import Portal
import Prescriptions
import Releases
import Setup
import Spreadsheets
import SupplyChain
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            SetupFeature.self,
            BackupFeature.self,
            KeyEscrowFeature.self,
            ReleasesFeature.self,
            InboxFeature.self,
            OrdersFeature.self,
            AuditReportsFeature.self,
            FHIROperationsFeature.self,
            PatientHomeFeature.self,
            PortalFeature.self,
            PatientIdentityFeature.self,
            ChannelsFeature.self,
            EPCISFeature.self,
            SupplyChainFeature.self,
            FormularyFeature.self,
            PrescriptionsFeature.self,
            IntakeQueueFeature.self,
            SpreadsheetsFeature.self,
            TerminologyFeature.self,
            GovernanceFeature.self,
            AccountsFeature.self,
        ])
    }
}

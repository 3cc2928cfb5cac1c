import AuditReports
import BulkExport
import Care
import Channels
import EPCIS
import FHIROperations
import Formulary
import Inbox
import Insurance
import IntakeQueue
import Orders
import PatientHome
import PatientIdentity
import Portal
import Prescriptions
import SupplyChain
import Terminology
import Testing
import Views

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            InboxFeature.self,
            OrdersFeature.self,
            AuditReportsFeature.self,
            FHIROperationsFeature.self,
            PatientHomeFeature.self,
            PortalFeature.self,
            CareFeature.self,
            PatientIdentityFeature.self,
            ChannelsFeature.self,
            EPCISFeature.self,
            SupplyChainFeature.self,
            FormularyFeature.self,
            PrescriptionsFeature.self,
            InsuranceFeature.self,
            IntakeQueueFeature.self,
            TerminologyFeature.self,
            BulkExportFeature.self,
            ViewsFeature.self,
        ])
    }
}

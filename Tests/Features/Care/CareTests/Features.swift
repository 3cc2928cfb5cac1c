import AuditReports
import Care
import Channels
import Corrections
import EPCIS
import FHIROperations
import Formulary
import Governance
import Inbox
import Insurance
import Orders
import PatientHome
import PatientIdentity
import Portal
import Prescriptions
import SupplyChain
import Terminology
import Testing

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
            CorrectionsFeature.self,
            PatientIdentityFeature.self,
            ChannelsFeature.self,
            EPCISFeature.self,
            SupplyChainFeature.self,
            FormularyFeature.self,
            PrescriptionsFeature.self,
            InsuranceFeature.self,
            TerminologyFeature.self,
            GovernanceFeature.self,
        ])
    }
}

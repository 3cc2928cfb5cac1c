import AuditReports
import Care
import Channels
import EPCIS
import FHIROperations
import Formulary
import Insurance
import Orders
import PatientIdentity
import Portal
import Prescriptions
import Profiles
import SupplyChain
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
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
            ProfilesFeature.self,
        ])
    }
}

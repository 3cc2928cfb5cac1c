import AuditReports
import Care
import Channels
import Cohorts
import EPCIS
import FHIROperations
import Formulary
import Genomes
import Inbox
import Insurance
import Orders
import PatientHome
import PatientIdentity
import Portal
import Prescriptions
import Releases
import Studies
import SupplyChain
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            ReleasesFeature.self,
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
            StudiesFeature.self,
            CohortsFeature.self,
            GenomesFeature.self,
            TerminologyFeature.self,
        ])
    }
}

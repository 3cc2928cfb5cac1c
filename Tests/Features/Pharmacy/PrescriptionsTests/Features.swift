import AuditReports
import Care
import Channels
import Cohorts
import Corrections
import EPCIS
import FHIROperations
import Formulary
import Genomes
import HL7v2
import Imaging
import Inbox
import Insurance
import IntakeQueue
import Orders
import PatientHome
import PatientIdentity
import Portal
import Prescriptions
import Studies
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
            StudiesFeature.self,
            CohortsFeature.self,
            GenomesFeature.self,
            IntakeQueueFeature.self,
            HL7v2Feature.self,
            ImagingFeature.self,
            TerminologyFeature.self,
        ])
    }
}

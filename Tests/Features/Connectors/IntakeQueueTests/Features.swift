import AuditReports
import Channels
import ClinicalDocuments
import Cohorts
import Corrections
import DocumentExchange
import EPCIS
import FHIROperations
import Formulary
import Genomes
import HL7v2
import Imaging
import Inbox
import IntakeQueue
import Orders
import PatientHome
import PatientIdentity
import Portal
import Prescriptions
import Signals
import Spreadsheets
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
            CorrectionsFeature.self,
            PatientIdentityFeature.self,
            ChannelsFeature.self,
            EPCISFeature.self,
            SupplyChainFeature.self,
            FormularyFeature.self,
            PrescriptionsFeature.self,
            StudiesFeature.self,
            CohortsFeature.self,
            GenomesFeature.self,
            IntakeQueueFeature.self,
            SpreadsheetsFeature.self,
            HL7v2Feature.self,
            ImagingFeature.self,
            ClinicalDocumentsFeature.self,
            DocumentExchangeFeature.self,
            SignalsFeature.self,
            TerminologyFeature.self,
        ])
    }
}

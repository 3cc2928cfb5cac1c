import AuditReports
import Channels
import Corrections
import EPCIS
import FHIROperations
import Formulary
import HL7v2
import Imaging
import Inbox
import IntakeQueue
import Offline
import Orders
import PatientHome
import PatientIdentity
import Portal
import Prescriptions
import Receivers
import SupplyChain
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            ReceiversFeature.self,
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
            IntakeQueueFeature.self,
            HL7v2Feature.self,
            ImagingFeature.self,
            TerminologyFeature.self,
            OfflineFeature.self,
        ])
    }
}

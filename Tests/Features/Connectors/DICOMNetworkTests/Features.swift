import AuditReports
import DICOMNetwork
import HL7v2
import Imaging
import IntakeQueue
import Offline
import Orders
import PatientIdentity
import Receivers
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            ReceiversFeature.self,
            OrdersFeature.self,
            AuditReportsFeature.self,
            PatientIdentityFeature.self,
            IntakeQueueFeature.self,
            HL7v2Feature.self,
            ImagingFeature.self,
            DICOMNetworkFeature.self,
            TerminologyFeature.self,
            OfflineFeature.self,
        ])
    }
}

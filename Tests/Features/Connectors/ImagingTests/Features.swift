import AuditReports
import Corrections
import Imaging
import IntakeQueue
import Orders
import PatientIdentity
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            OrdersFeature.self,
            AuditReportsFeature.self,
            CorrectionsFeature.self,
            PatientIdentityFeature.self,
            IntakeQueueFeature.self,
            ImagingFeature.self,
            TerminologyFeature.self,
        ])
    }
}

import AuditReports
import IntakeQueue
import PatientIdentity
import Signals
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            AuditReportsFeature.self,
            PatientIdentityFeature.self,
            IntakeQueueFeature.self,
            SignalsFeature.self,
        ])
    }
}

import AuditReports
import Cohorts
import Models
import PatientIdentity
import Studies
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            AuditReportsFeature.self,
            PatientIdentityFeature.self,
            StudiesFeature.self,
            CohortsFeature.self,
            ModelsFeature.self,
            TerminologyFeature.self,
        ])
    }
}

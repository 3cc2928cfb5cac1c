import AuditReports
import Cohorts
import Models
import Studies
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            AuditReportsFeature.self,
            StudiesFeature.self,
            CohortsFeature.self,
            ModelsFeature.self,
            TerminologyFeature.self,
        ])
    }
}

import AuditReports
import Cohorts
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
            TerminologyFeature.self,
        ])
    }
}

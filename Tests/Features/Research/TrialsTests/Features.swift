import AuditReports
import Cohorts
import Studies
import Terminology
import Testing
import Trials

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            AuditReportsFeature.self,
            StudiesFeature.self,
            CohortsFeature.self,
            TrialsFeature.self,
            TerminologyFeature.self,
        ])
    }
}

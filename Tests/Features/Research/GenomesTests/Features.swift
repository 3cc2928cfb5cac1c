import AuditReports
import Cohorts
import Genomes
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
            GenomesFeature.self,
            TerminologyFeature.self,
        ])
    }
}

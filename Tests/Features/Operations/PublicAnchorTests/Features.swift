import AuditReports
import Cohorts
import Genomes
import Insurance
import PublicAnchor
import Studies
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            AuditReportsFeature.self,
            InsuranceFeature.self,
            StudiesFeature.self,
            CohortsFeature.self,
            GenomesFeature.self,
            TerminologyFeature.self,
            PublicAnchorFeature.self,
        ])
    }
}

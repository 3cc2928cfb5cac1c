import AuditReports
import Cohorts
import Genomes
import IntakeQueue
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
            GenomesFeature.self,
            IntakeQueueFeature.self,
            TerminologyFeature.self,
        ])
    }
}

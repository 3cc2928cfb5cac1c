import AuditReports
import Extracts
import Studies
import Testing
import Views

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            AuditReportsFeature.self,
            StudiesFeature.self,
            ExtractsFeature.self,
            ViewsFeature.self,
        ])
    }
}

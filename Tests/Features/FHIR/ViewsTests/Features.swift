import AuditReports
import Testing
import Views

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [AuditReportsFeature.self, ViewsFeature.self])
    }
}

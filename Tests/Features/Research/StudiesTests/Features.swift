import AuditReports
import Studies
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [AuditReportsFeature.self, StudiesFeature.self])
    }
}

import Backup
import Surveys
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [BackupFeature.self, SurveysFeature.self])
    }
}

import Backup
import Replicas
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [ReplicasFeature.self, BackupFeature.self])
    }
}

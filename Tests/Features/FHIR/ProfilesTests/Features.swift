import FHIROperations
import Profiles
import Replicas
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            ReplicasFeature.self,
            FHIROperationsFeature.self,
            TerminologyFeature.self,
            ProfilesFeature.self,
        ])
    }
}

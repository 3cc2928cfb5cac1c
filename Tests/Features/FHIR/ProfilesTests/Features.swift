import Profiles
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [TerminologyFeature.self, ProfilesFeature.self])
    }
}

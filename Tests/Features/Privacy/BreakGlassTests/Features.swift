import Inbox
import PatientIdentity
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [InboxFeature.self, PatientIdentityFeature.self])
    }
}

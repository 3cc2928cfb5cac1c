import Inbox
import Offline
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [InboxFeature.self, OfflineFeature.self])
    }
}

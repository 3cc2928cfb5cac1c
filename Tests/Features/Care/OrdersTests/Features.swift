import Inbox
import Orders
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            InboxFeature.self,
            OrdersFeature.self,
            TerminologyFeature.self,
        ])
    }
}

import Orders
import Profiles
import Questionnaires
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            OrdersFeature.self,
            QuestionnairesFeature.self,
            TerminologyFeature.self,
            ProfilesFeature.self,
        ])
    }
}

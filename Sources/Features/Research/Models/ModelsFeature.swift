import Studies
import Cohorts
import MemberCalls
package import FeatureKit
import NodeSupport

/// Regression across members, and second opinions.
package enum ModelsFeature: NodeFeature, StoreOwner {
    package static let requiredServices: [any Sendable.Type] = [
        MemberCalls.self, SecureSums.self, StudyService.self,
    ]
    package static let stores = [ModelStore.declaration]

    package static func open(_ context: NodeContext) throws {
        let store = try ModelStore(context)
        context.services.add(store)
        context.services.add(FitService(context, store))
    }
}

extension CairnNode {
    var models: ModelStore { services[ModelStore.self] }
    var fits: FitService { services[FitService.self] }
}

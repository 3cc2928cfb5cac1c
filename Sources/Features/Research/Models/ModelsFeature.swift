package import CairnKit
import Cohorts
import Studies

/// Regression across members, and second opinions.
package enum ModelsFeature: NodeFeature, StoreOwner {
    package static let extensionPoints: [Any.Type] = [
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
        (any PageContributor.Type).self, (any StoreOwner.Type).self,
        (any StudyCommandProvider.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [
        MemberCalls.self, SecureSums.self, StudyService.self,
    ]
    package static let stores = [ModelStore.declaration]

    package static func open(_ context: NodeContext) throws {
        let store = try ModelStore(context)
        context.services.add(store, as: (any MemberCallHandler).self)
        context.services.add(FitService(context, store), as: (any SummandSource).self)
    }
}

extension CairnNode {
    var models: ModelStore { services[ModelStore.self] }
    var fits: FitService { services[FitService.self] }
}

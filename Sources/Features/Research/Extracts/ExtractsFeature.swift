package import CairnKit
import Studies

/// De-identified tables for approved studies. Each member de-identifies its own records, and the
/// researcher's node runs views on the result.
package enum ExtractsFeature: NodeFeature, StoreOwner {
    package static let extensionPoints: [Any.Type] = [
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self, (any StoreOwner.Type).self,
        (any StudyCommandProvider.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [
        MemberCalls.self, StudyService.self,
    ]
    package static let stores = [ExtractPermits.declaration]

    package static func open(_ context: NodeContext) throws {
        context.services.add(try ExtractSource(context), as: (any MemberCallHandler).self)
        context.services.add(ExtractService(context))
    }
}

extension CairnNode {
    var extracts: ExtractService { services[ExtractService.self] }
    var extractSource: ExtractSource { services[ExtractSource.self] }
}

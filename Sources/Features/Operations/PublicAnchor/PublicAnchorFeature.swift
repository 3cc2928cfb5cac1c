import Insurance
package import CairnKit
import Studies

/// Final checkpoints and hash-locked payments on an EVM chain.
package enum PublicAnchorFeature: NodeFeature, StoreOwner {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any PublicAnchorVerifier.Type).self,
        (any StoreOwner.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [
        MemberCalls.self, StudyService.self,
    ]
    package static let stores = [AnchorAccount.declaration, Payment.declaration]

    package static func open(_ context: NodeContext) throws {
        let stores = try AnchorStores(context)
        context.services.add(stores)
        context.services.add(
            ClaimLocks(stores: stores, services: context.services), as: (any ClaimEscrow).self)
    }

    /// Makes a node anchor once it runs. Without this it has no key and no worker.
    package static func enable(at node: CairnNode, _ plan: AnchorPlan, through http: OutsideClient)
    {
        node.services.add(
            AnchorService(node, plan, http), as: (any BackgroundWorker).self,
            (any MemberCallHandler).self, (any PublicAnchorSource).self)
    }
}

/// The operator's settings.
package struct AnchorPlan: Sendable {
    let endpoint: EVMEndpoint
    let intervalSeconds: UInt64
    let gasPriceWeiMax: UInt128

    /// By default a node anchors once an hour, for at most 100 gwei a unit of gas.
    package init(_ endpoint: EVMEndpoint, minutes: UInt32?, gweiMax: UInt32?) {
        self.endpoint = endpoint
        intervalSeconds = UInt64(minutes ?? 60) * 60
        gasPriceWeiMax = UInt128(gweiMax ?? 100) * 1_000_000_000
    }
}

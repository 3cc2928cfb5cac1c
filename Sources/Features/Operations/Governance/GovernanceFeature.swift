package import CairnKit

/// What a node does for the members' decisions: it reports ordering and quorum, checks an etcd
/// cluster before a vote for it, and brings an idle ledger to the height of an activation. It
/// also has the console's pages for people, roles and votes.
package enum GovernanceFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
        (any PageContributor.Type).self, (any StoreOwner.Type).self,
        (any PeerEndpointProvider.Type).self, (any HomeLayout.Type).self,
    ]

    package static func open(_ context: NodeContext) throws {
        context.services.add(
            ActivationDriver(
                engine: context.records.committer.engine, clock: context.clock,
                retries: RetryQueue("activation", context.services)),
            as: (any BackgroundWorker).self, (any BlockObserver).self)
        context.services.add(try Roster(context), as: (any StaffNameSource).self)
    }
}

extension GovernanceFeature: StoreOwner {
    package static let stores = [Roster.declaration]
}

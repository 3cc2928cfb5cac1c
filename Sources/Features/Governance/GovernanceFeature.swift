package import FeatureKit
import NodeSupport
import RecordStore

/// What a node does for the members' decisions: it reports ordering and quorum, checks an etcd
/// cluster before a vote for it, and brings an idle ledger to the height of an activation.
package enum GovernanceFeature: NodeFeature {
    package static func open(_ context: NodeContext) {
        context.services.add(
            ActivationDriver(engine: context.records.committer.engine, clock: context.clock))
    }
}

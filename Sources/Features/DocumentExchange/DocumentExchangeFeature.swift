package import FeatureKit
import NodeSupport
import RecordStore

/// IHE MHD and XDS.b over the node's DocumentReference, List and Binary resources.
package enum DocumentExchangeFeature: NodeFeature {
    package static func open(_ context: NodeContext) {
        context.services.add(SubmissionLocks())
    }
}

/// Submissions that share a unique id are stored one after the other.
final class SubmissionLocks: Sendable {
    let turns = KeyedMutex()
}

package import FeatureKit
import LedgerRuntime
import NodeSupport
import RecordStore

/// The health of ordering and of every node, and each member's use of the ledger.
package enum NetworkStatusFeature: NodeFeature {
    package static func open(_ context: NodeContext) {
        context.services.add(StatusExchange(context))
        context.services.add(
            UsageCounter(context.records.reader, directory: context.configuration.directory))
    }
}

extension CairnNode {
    var statuses: StatusExchange { services[StatusExchange.self] }
    var usage: UsageCounter { services[UsageCounter.self] }
}

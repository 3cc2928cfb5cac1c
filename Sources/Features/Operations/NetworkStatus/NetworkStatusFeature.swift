package import CairnKit

/// The health of ordering and of every node, and each member's use of the ledger.
package enum NetworkStatusFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
        (any PageContributor.Type).self, (any PeerEndpointProvider.Type).self,
    ]

    package static func open(_ context: NodeContext) {
        context.services.add(
            StatusExchange(context), as: (any BackgroundWorker).self,
            (any MemberLivenessSource).self)
        context.services.add(
            UsageCounter(context.records.reader, directory: context.configuration.directory))
    }
}

extension CairnNode {
    var statuses: StatusExchange { services[StatusExchange.self] }
    var usage: UsageCounter { services[UsageCounter.self] }
}

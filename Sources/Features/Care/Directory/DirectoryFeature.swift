package import CairnKit

/// The directory of members, their staff and care teams.
package enum DirectoryFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any PeerEndpointProvider.Type).self,
    ]

    package static func open(_ context: NodeContext) throws {
        let identity = context.identity
        let times = EntryTimes(
            context.configuration.directory.entryTimes, AccessSeal(identity), clock: context.clock)
        context.services.add(
            try Listings(context.records, identity, times), as: (any HealthSource).self)
    }
}

extension AccessControl {
    /// What other members call their people.
    package var listings: Listings { services[Listings.self] }
}

import FeatureKit
import NodeSupport
import OfflineWrites

extension Endpoint {
    /// The same route, refused before it does anything at a site that is offline.
    package var needingNetwork: Endpoint {
        Endpoint(
            method, pattern, name: operation, permission: permission, traits: traits,
            documentation: self.documentation()
        ) { [handler] context in
            try await context.node.outbox.requireSent()
            return try await handler(context)
        }
    }
}

extension [Endpoint] {
    /// The same routes, refused before they do anything at a site that is offline.
    package var needingNetwork: [Endpoint] { map(\.needingNetwork) }
}

import Synchronization

/// A feature: an enum without cases that is listed once in the composition root.
///
/// It takes part in an extension point by conforming to that point's protocol, such as
/// `NodeFeature`, `EndpointProvider` or `CommandProvider`.
package protocol Feature: Sendable {}

/// The services that features have opened at one node, in the order of their registration.
package final class FeatureServices: Sendable {
    private let services = Mutex<[any Sendable]>([])

    package init() {}

    /// Adds a service, which takes part in each extension point whose protocol it conforms to.
    package func add(_ service: some Sendable) { services.withLock { $0.append(service) } }

    /// The service of this type. Its feature must be registered before the caller's.
    package subscript<Service: Sendable>(type: Service.Type) -> Service {
        let found = services.withLock { $0 }.first { Swift.type(of: $0) == type }
        guard let service = found as? Service else {
            preconditionFailure("\(type) is not open: register its feature earlier")
        }
        return service
    }

    /// All services that conform to a protocol.
    package func all<Point>(_ point: Point.Type) -> [Point] {
        services.withLock { $0 }.compactMap { $0 as? Point }
    }
}

extension [any Feature.Type] {
    /// The features that take part in an extension point, such as `any IndexContributor.Type`.
    package func all<Point>(_ point: Point.Type) -> [Point] { compactMap { $0 as? Point } }
}

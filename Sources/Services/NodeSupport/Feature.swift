import Synchronization

/// A feature: an enum without cases that is listed once in the composition root.
///
/// It takes part in an extension point by conforming to that point's protocol, such as
/// `NodeFeature`, `EndpointProvider` or `CommandProvider`.
package protocol Feature: Sendable {
    /// The services of other features that it uses. A node without one of them does not open.
    static var requiredServices: [any Sendable.Type] { get }
}

extension Feature {
    package static var requiredServices: [any Sendable.Type] { [] }
}

/// The services that features have opened at one node, in the order of their registration.
package final class FeatureServices: Sendable {
    private struct State {
        var services: [any Sendable] = []
        var byType: [ObjectIdentifier: any Sendable] = [:]
        /// The services of each extension point that was asked for: conformance checks are slow.
        var byPoint: [ObjectIdentifier: [any Sendable]] = [:]
    }

    private let state = Mutex(State())

    package init() {}

    /// Adds a service, which takes part in each extension point whose protocol it conforms to.
    package func add(_ service: some Sendable) {
        let erased: any Sendable = service
        state.withLock { state in
            state.services.append(erased)
            state.byType.merge([ObjectIdentifier(type(of: erased)): erased]) { first, _ in first }
            state.byPoint = [:]
        }
    }

    /// Refuses features that use a service which none of them has opened.
    package func requireAll(for features: [any Feature.Type]) throws {
        let open = state.withLock { $0.byType }
        for feature in features {
            for wanted in feature.requiredServices where open[ObjectIdentifier(wanted)] == nil {
                throw NodeError(.unavailable, "\(feature) needs \(wanted), which no feature opens")
            }
        }
    }

    /// The service of this type: the caller's own, or one of its `requiredServices`. While features
    /// open, only those of earlier ones are there.
    package subscript<Service: Sendable>(type: Service.Type) -> Service {
        let found = state.withLock { $0.byType[ObjectIdentifier(type)] }
        guard let service = found as? Service else {
            preconditionFailure("\(type) is not open: register its feature earlier")
        }
        return service
    }

    /// All services that conform to a protocol.
    package func all<Point>(_ point: Point.Type) -> [Point] {
        let key = ObjectIdentifier(point)
        let conforming = state.withLock { state -> [any Sendable] in
            if let known = state.byPoint[key] { return known }
            let conformers = Conformers(to: point)
            let found = state.services.filter { conformers.mayInclude(type(of: $0)) && $0 is Point }
            state.byPoint[key] = found
            return found
        }
        return conforming.compactMap { $0 as? Point }
    }
}

extension [any Feature.Type] {
    /// The features that take part in an extension point, such as `any IndexContributor.Type`.
    package func all<Point>(_ point: Point.Type) -> [Point] {
        let conformers = Conformers(to: point)
        return compactMap { conformers.mayInclude($0) ? $0 as? Point : nil }
    }
}

import Synchronization

/// A part of the product, such as release requests, that plugs into a node through extension
/// points.
///
/// A feature is an enum without cases, listed once in `StandardFeatures.all`. An extension point is
/// a protocol, such as `NodeFeature` for services, `EndpointProvider` for routes or
/// `CommandProvider` for commands. Conform to it and also list it in ``extensionPoints``, because a
/// conformance that is not listed is ignored.
///
/// ```swift
/// package enum WardFeature: NodeFeature {
///     package static let extensionPoints: [Any.Type] = [(any NodeFeature.Type).self]
///
///     package static func open(_ context: NodeContext) {
///         context.services.add(WardService(access: context.access))
///     }
/// }
/// ```
///
/// Keep state in services, not in static properties: one process may run several nodes. See
/// docs/design/features.md for the other steps of adding a feature.
package protocol Feature: Sendable {
    /// The extension points that it conforms to, each as `(any Point.Type).self`.
    ///
    /// They are listed because a failing cast scans all of the program's conformances, and a node
    /// that starts would try thousands of them.
    static var extensionPoints: [Any.Type] { get }
    /// The services of other features that it uses. A node without one of them does not open.
    static var requiredServices: [any Sendable.Type] { get }
}

extension Feature {
    package static var requiredServices: [any Sendable.Type] { [] }
}

/// The services that features have opened at one node, in the order of their registration.
package final class FeatureServices: Sendable {
    private struct State {
        var byType: [ObjectIdentifier: any Sendable] = [:]
        /// By extension point, and by each service's own type.
        var byPoint: [ObjectIdentifier: [any Sendable]] = [:]
        var registrations: [(service: any Sendable, points: [Any.Type])] = []
        /// The results of `all`. Every request asks for some, and casting them takes long.
        var results: [ObjectIdentifier: any AnyObject & Sendable] = [:]
    }

    private final class Result<Point: Sendable>: Sendable {
        let services: [Point]

        init(_ services: [any Sendable]) { self.services = services.compactMap { $0 as? Point } }
    }

    private let state = Mutex(State())

    package init() {}

    /// Each service with its extension points, for the tests' check that none is left out.
    var registrations: [(service: any Sendable, points: [Any.Type])] {
        state.withLock { $0.registrations }
    }

    /// Adds a service.
    ///
    /// - Parameter points: The extension points that it conforms to, each as `(any Point).self`.
    package func add(_ service: any Sendable, as points: Any.Type...) {
        let own: Any.Type = type(of: service)
        state.withLock { state in
            state.byType.merge([ObjectIdentifier(own): service]) { first, _ in first }
            for point in points + [own] {
                state.byPoint[ObjectIdentifier(point), default: []].append(service)
            }
            state.registrations.append((service, points))
            state.results = [:]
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

    /// The services that are registered for an extension point, or that have this type.
    package func all<Point: Sendable>(_ point: Point.Type) -> [Point] {
        let key = ObjectIdentifier(point)
        let result = state.withLock { state in
            if let known = state.results[key] {
                return unsafeDowncast(known, to: Result<Point>.self)
            }
            let result = Result<Point>(state.byPoint[key] ?? [])
            state.results[key] = result
            return result
        }
        return result.services
    }
}

extension [any Feature.Type] {
    /// The features that take part in an extension point, such as `any IndexContributor.Type`.
    package func all<Point>(_ point: Point.Type) -> [Point] {
        compactMap { $0.extensionPoints.contains { $0 == point } ? $0 as? Point : nil }
    }
}

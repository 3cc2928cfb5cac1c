import Testing

@testable package import NodeSupport

/// Compares the extension points that features and services list with those they conform to.
package enum ExtensionPoints {
    /// Names each participant that lists a point without conforming to it, or the other way round.
    /// The points compared are those that any of them lists.
    package static func mismatches(_ participants: [(value: Any, points: [Any.Type])]) -> [String] {
        func conforms<Point>(_ value: Any, to point: Point.Type) -> Bool { value is Point }
        let known = Dictionary(participants.flatMap(\.points).map { (ObjectIdentifier($0), $0) }) {
            first, _ in first
        }
        return participants.flatMap { value, points in
            known.values.filter { point in
                conforms(value, to: point) != points.contains { $0 == point }
            }.map { "\(type(of: value)): \($0)" }
        }
    }

    /// Fails the test if a service is not registered for exactly the points that it conforms to.
    package static func expectRegistered(in services: FeatureServices) {
        #expect(mismatches(services.registrations.map { ($0.service, $0.points) }) == [])
    }
}

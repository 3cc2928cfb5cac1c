/// Compares the extension points that features and services list with those they conform to.
enum ExtensionPoints {
    /// Names each participant that lists a point without conforming to it, or the other way round.
    /// The points compared are those that any of them lists.
    static func mismatches(_ participants: [(value: Any, points: [Any.Type])]) -> [String] {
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
}

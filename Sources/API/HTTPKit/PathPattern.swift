/// The path of an endpoint, with placeholders.
struct PathPattern: Sendable {
    let text: String
    let segments: [Segment]

    enum Segment: Sendable {
        case literal(String)
        case placeholder
        case rest
    }

    init(_ pattern: String) {
        text = pattern
        segments = pattern.utf8.split(separator: UInt8(ascii: "/")).map { part in
            let text = String(decoding: part, as: UTF8.self)
            guard text.hasPrefix("{") else { return .literal(text) }
            return text.hasSuffix("...}") ? .rest : .placeholder
        }
    }

    /// What stands for the placeholders in a path that matches, in order.
    func arguments(in path: [String]) -> [String] {
        segments.indices.compactMap { index in
            switch segments[index] {
            case .literal: nil
            case .placeholder: path[index]
            case .rest: path[index...].joined(separator: "/")
            }
        }
    }
}

/// The path of an endpoint, with placeholders.
struct PathPattern: Sendable {
    let text: String
    private let segments: [Segment]

    private enum Segment: Sendable, Hashable {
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

    /// Sorts a literal before a placeholder, and that before one for several segments.
    var specificity: [Int] {
        segments.map { $0 == .rest ? 2 : $0 == .placeholder ? 1 : 0 }
    }

    /// Whether a path matches. It allocates nothing, because each request tries most patterns.
    func matches(_ path: [String]) -> Bool {
        if path.count != segments.count {
            guard path.count > segments.count, case .rest? = segments.last else { return false }
        }
        for index in segments.indices {
            guard case .literal(let literal) = segments[index] else { continue }
            let (sought, sent) = (literal.utf8, path[index].utf8)
            if sought.count == sent.count, sought.elementsEqual(sent) { continue }
            // Some clients escape the dollar sign of an operation's name.
            guard sent.count == sought.count + 2, sought.first == UInt8(ascii: "$"),
                sent.elementsEqual("%24\(literal.dropFirst())".utf8)
            else { return false }
        }
        return true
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

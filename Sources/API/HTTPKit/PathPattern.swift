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

    /// What stands for the placeholders, in order; `nil` where the path is another.
    func match(_ path: [String]) -> [String]? {
        guard
            path.count == segments.count
                || segments.last == .rest && path.count > segments.count
        else { return nil }
        var arguments = [String]()
        for (index, (segment, text)) in zip(segments, path).enumerated() {
            switch segment {
            case .literal(let literal):
                // Some clients escape the dollar sign of an operation's name.
                let sent = text.hasPrefix("%24") ? "$" + text.dropFirst(3) : text
                guard literal.utf8.elementsEqual(sent.utf8) else { return nil }
            case .placeholder: arguments.append(text)
            case .rest: arguments.append(path[index...].joined(separator: "/"))
            }
        }
        return arguments
    }
}

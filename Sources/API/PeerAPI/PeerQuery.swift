/// The query of a peer's request, in which nothing is percent-encoded.
struct PeerQuery {
    private let pairs: [Substring]

    init(_ text: String?) { pairs = text?.split(separator: "&") ?? [] }

    subscript(name: String) -> String? {
        pairs.first { $0.hasPrefix(name + "=") }.map { String($0.dropFirst(name.count + 1)) }
    }

    /// `nil` unless it is a number, and not negative.
    func number(_ name: String) -> Int? {
        self[name].flatMap { Int($0) }.flatMap { (0..<Int.max).contains($0) ? $0 : nil }
    }
}

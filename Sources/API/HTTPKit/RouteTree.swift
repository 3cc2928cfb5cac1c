/// Endpoints by the segments of their patterns, so that routing does not slow down with their
/// number.
struct RouteTree: Sendable {
    private struct Node {
        /// Indices into `nodes`.
        var literals: [String: Int] = [:]
        /// No literal has more bytes, so most ids need no look-up.
        var longest = 0
        var placeholder: Int?
        /// Those whose pattern ends here.
        var endpoints: [Endpoint] = []
        /// Those that take one or more further segments.
        var rest: [Endpoint] = []
    }

    /// The root comes first.
    private var nodes = [Node()]

    init(_ endpoints: [Endpoint]) {
        for endpoint in endpoints { insert(endpoint) }
    }

    private mutating func insert(_ endpoint: Endpoint) {
        var place = 0
        for segment in endpoint.path.segments {
            let parent = place
            switch segment {
            case .rest: return nodes[parent].rest.append(endpoint)
            case .placeholder:
                place = nodes[parent].placeholder ?? nodes.count
                nodes[parent].placeholder = place
            case .literal(let text):
                place = nodes[parent].literals[text] ?? nodes.count
                nodes[parent].literals[text] = place
                nodes[parent].longest = max(nodes[parent].longest, text.utf8.count + "24".count)
                // Some clients escape the dollar sign of an operation's name.
                if text.hasPrefix("$") { nodes[parent].literals["%24\(text.dropFirst())"] = place }
            }
            if place == nodes.count { nodes.append(Node()) }
        }
        nodes[place].endpoints.append(endpoint)
    }

    /// The first wanted endpoint that matches. At each segment, a literal comes before a
    /// placeholder, and that before one for several segments.
    func first(
        at path: ArraySlice<String>, below place: Int = 0, where isWanted: (Endpoint) -> Bool
    ) -> Endpoint? {
        guard let segment = path.first else { return nodes[place].endpoints.first(where: isWanted) }
        // Literals are ASCII, and strings compare equal to their Unicode equivalents.
        if segment.utf8.count <= nodes[place].longest, let next = nodes[place].literals[segment],
            segment.utf8.allSatisfy({ $0 < 0x80 }),
            let found = first(at: path.dropFirst(), below: next, where: isWanted)
        {
            return found
        }
        if let next = nodes[place].placeholder,
            let found = first(at: path.dropFirst(), below: next, where: isWanted)
        {
            return found
        }
        return nodes[place].rest.first(where: isWanted)
    }
}

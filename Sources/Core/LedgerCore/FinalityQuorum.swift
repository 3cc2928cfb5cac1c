extension WireFinalityQuorum {
    /// Whether this release supports the quorum rule.
    package var isKnown: Bool { self == .majority || self == .twoThirds }

    /// How many of so many members must cosign.
    package func required(of members: Int) -> Int {
        self == .majority ? members / 2 + 1 : members * 2 / 3 + 1
    }

    /// Its name in commands, settings and reports.
    package var name: String { self == .majority ? "majority" : "two-thirds" }

    /// The quorum of that name.
    package init?(name: String) {
        guard let quorum = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = quorum
    }
}

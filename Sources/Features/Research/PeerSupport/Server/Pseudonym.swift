/// Random names such as `amber-heron-40381275`, which address profiles across the network.
enum Pseudonym {
    private static let adjectives = """
        amber azure bold breezy bright calm clear coral crisp dawn eager fair gentle golden green \
        hazel ivory jade keen kind lively lucky mellow merry misty olive quiet silver steady sunny \
        swift warm
        """.split(separator: " ")
    private static let nouns = """
        alder aspen birch brook cedar clover comet cove crane dune elm fern finch glade harbour \
        heron lake lark linden maple meadow moss otter pebble pine reed ridge river robin rowan \
        willow wren
        """.split(separator: " ")

    /// One of 92 billion, so that members need not agree on who has which.
    static func random() -> String {
        "\(adjectives.randomElement() ?? "")-\(nouns.randomElement() ?? "")-"
            + "\(Int.random(in: 10_000_000..<100_000_000))"
    }

    static func isValid(_ text: String) -> Bool {
        text.wholeMatch(of: /[a-z]{1,12}-[a-z]{1,12}-[0-9]{8}/) != nil
    }
}

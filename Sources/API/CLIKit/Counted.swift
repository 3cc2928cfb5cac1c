/// A number with what it counts.
package enum Counted {
    /// `1 block`, `2 blocks`: nouns whose plural is an s.
    package static func text(_ count: Int, _ noun: String) -> String {
        "\(count) \(noun)\(count == 1 ? "" : "s")"
    }
}

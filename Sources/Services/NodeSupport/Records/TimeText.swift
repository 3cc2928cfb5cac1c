/// Times as sortable text, for index rows that are looked up by time.
package enum TimeText {
    package static let count = 16

    /// Encodes milliseconds since 1970 as fixed-width hex; negative values become 0.
    package static func text(_ ms: Int64) -> String {
        let digits = String(max(0, ms), radix: 16)
        return String(repeating: "0", count: count - digits.count) + digits
    }
}

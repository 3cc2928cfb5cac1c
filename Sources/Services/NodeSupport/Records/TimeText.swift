/// Times as text that sorts as they do: for rows of the index that are found by their time.
package enum TimeText {
    package static let count = 16

    /// Of milliseconds since 1970; what lies before is 0.
    package static func text(_ ms: Int64) -> String {
        let digits = String(max(0, ms), radix: 16)
        return String(repeating: "0", count: count - digits.count) + digits
    }
}

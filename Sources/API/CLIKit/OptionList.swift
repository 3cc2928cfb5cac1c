import ArgumentParser

/// Options whose value is a list.
package enum OptionList {
    /// The comma-separated values. An empty list is refused, because it would permit everything.
    package static func parts(_ text: String?) throws -> [String] {
        guard let text else { return [] }
        let parts = text.split(separator: ",").map(String.init)
        guard !parts.isEmpty else {
            throw ValidationError(
                "the list is empty; specify at least one value, or omit the option")
        }
        return parts
    }
}

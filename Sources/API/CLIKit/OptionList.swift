import ArgumentParser

/// Options whose value is a list.
package enum OptionList {
    /// What stands between commas. An empty list would narrow nothing, and permit everything.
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

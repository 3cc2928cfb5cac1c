import ArgumentParser

/// Options whose value is a list.
package enum OptionList {
    /// What stands between commas. An empty list would narrow nothing, and permit everything.
    package static func parts(_ text: String?) throws -> [String] {
        guard let text else { return [] }
        let parts = text.split(separator: ",").map(String.init)
        guard !parts.isEmpty else {
            throw ValidationError("this list is empty; name something, or leave the option out")
        }
        return parts
    }
}

import Contracts

/// Columns that the `access-log` commands share. `Output.line` escapes control characters in them.
enum AccessText {
    /// Enough of a person's id to tell namesakes apart.
    private static let idDigits = 8

    /// A name with the start of the id, or the whole id if there is no name.
    static func person(_ id: String, name: String?) -> String {
        name.map { "\($0) (\(id.prefix(idDigits)))" } ?? id
    }

    /// The step that decided an access. It ends the line, so that a name cannot imitate it.
    static func basis(_ rule: String) -> String {
        if rule == AccessStep.emergency.rawValue { return "basis: break-glass" }
        return "basis: \(rule.isEmpty ? "none" : rule)"
    }
}

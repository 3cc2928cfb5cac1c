import FHIRSearch
package import HTTPKit

extension APIOperation.Parameter {
    /// What selects a part of the resource that is read.
    package static let subset = [summary(["true", "text", "data", "false"]), elements]

    /// The result parameters and `_filter`. Other criteria differ by type, and are in the
    /// CapabilityStatement.
    package static let searchResults = [
        Self(
            name: "_count", summary: "Matches per page, capped at \(SearchQuery.countMax).",
            schema: APISchema.number(0, Int(Int32.max))),
        text("_sort", "Up to \(SearchQuery.sortKeysMax) parameters, with - for descending order."),
        text("_filter", "An expression, such as: code eq 1234-5 or not (status eq final)."),
        text("_include", "Adds what the matches refer to, such as Observation:patient."),
        text("_revinclude", "Adds what refers to the matches, such as Provenance:target."),
        choice("_total", "Whether to count all matches.", ["none", "estimate", "accurate"]),
        summary(["true", "text", "data", "count", "false"]), elements,
    ]

    /// Of a search across types.
    static let types = text("_type", "The resource types to search, separated by commas.")

    private static let elements = text("_elements", "The elements to return, separated by commas.")

    private static func summary(_ values: [String]) -> Self {
        choice("_summary", "A predefined part of each resource.", values)
    }

    private static func text(_ name: String, _ summary: String) -> Self {
        Self(name: name, summary: summary, schema: APISchema.string)
    }

    private static func choice(_ name: String, _ summary: String, _ values: [String]) -> Self {
        Self(
            name: name, summary: summary,
            schema: APISchema.words(values))
    }
}

import FHIR
package import SearchIndex

/// An internal index entry on an order with `doNotPerform`, for which R4 has no search parameter.
package enum NegatedMark {
    private static let parameter = "cairn-negated"

    static func entries(of resource: JSONView) -> [SearchEntry] {
        resource.isNegated ? [SearchEntry(parameter, .token(system: nil, code: "yes"))] : []
    }

    /// Matches records that are not negated.
    package static var absent: IndexClause { .missing(parameter: parameter, true) }
}

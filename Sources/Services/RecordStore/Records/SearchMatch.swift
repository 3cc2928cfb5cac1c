package import FHIR
import SearchIndex

/// The meaning of a criterion on the entries of one resource, as the index has it.
extension SearchCriterion {
    /// `_id` and `_lastUpdated` are no entries of a resource: the caller adds them as entries, as
    /// `SearchIndexer.entries(of:id:timeMs:)` does.
    package func matches(_ entries: [FHIR.SearchEntry]) -> Bool {
        let values = entries.filter { $0.parameter == code }.map(\.value)
        switch modifier {
        case .missing: return terms.contains(.missing(values.isEmpty))
        case .not: return !values.contains { value in terms.contains { matches($0, value) } }
        default: return values.contains { value in terms.contains { matches($0, value) } }
        }
    }

    private func matches(_ term: SearchTerm, _ value: FHIR.SearchValue) -> Bool {
        switch (term, value) {
        case (.code(let code), .token(_, let found)), (.id(let code), .token(_, let found)):
            code == found
        case (.systemAndCode(let system, let code), .token(let foundSystem, let found)):
            system == foundSystem && code == found
        case (.codeWithoutSystem(let code), .token(let system, let found)):
            system == nil && code == found
        case (.system(let system), .token(let found, _)): system == found
        case (.text, .string(let found)):
            SearchPlan.string(term, modifier)?.matches(found) ?? false
        case (.date, .date(let low, let high)):
            SearchPlan.date(term)?.matches(low: low, high: high) ?? false
        case (.reference(let type, let id), .reference(let foundType, let foundID)):
            id == foundID && (type == nil || type == foundType)
        case (.referenceURL(let url), .referenceURL(let found)): url == found
        default: false
        }
    }
}

extension SearchIndexer {
    /// The entries of a resource with its id, as a token without system, and its time, as a date.
    static func entries(of resource: JSONView, id: String, timeMs: Int64) -> [FHIR.SearchEntry] {
        entries(of: resource) + [
            FHIR.SearchEntry(parameter: "_id", value: .token(system: nil, code: id)),
            FHIR.SearchEntry(
                parameter: "_lastUpdated", value: .date(lowMs: timeMs, highMs: timeMs)),
        ]
    }
}

/// Looks for parts of texts as searches do.
package enum TextSearch {
    /// Whether a part stands anywhere in a text, whatever the case and the accents.
    package static func finds(_ part: String, in text: String) -> Bool {
        StringMatch.contains(part).matches(text)
    }
}

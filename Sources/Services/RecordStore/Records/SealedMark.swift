import FHIR
import Identity
package import SearchIndex

/// What tells documents in the index whose content their author sealed: a search row that no search
/// parameter reaches. What is in them nobody here knows, so that searches say how many there are.
package enum SealedMark {
    private static let parameter = "cairn-sealed"
    private static let code = "content"

    /// Of a DocumentReference that names a sealed file; none of any other resource.
    static func entries(of resource: JSONView) -> [SearchEntry] {
        guard resource["resourceType"]?.isString("DocumentReference") ?? false,
            let contents = resource["content"]
        else { return [] }
        let isSealed = contents.elementsOrSelf.contains {
            $0["attachment"]?["contentType"]?.string.map(Envelope.isMediaType) ?? false
        }
        return isSealed
            ? [SearchEntry(parameter, .token(system: nil, code: code))] : []
    }

    /// Holds for those alone.
    private static var present: IndexClause {
        .token(parameter: parameter, anyOf: [.noSystem(code: code)])
    }

    /// Finds those of the patients whom a search names, for its first page; `nil` where it names
    /// none.
    package static func query(beside search: IndexQuery) -> IndexQuery? {
        let patients = search.clauses.filter {
            guard case .reference(let parameter, _) = $0 else { return false }
            return parameter == "patient" || parameter == "subject"
        }
        guard !patients.isEmpty, search.cursor == nil, !search.countOnly else { return nil }
        return IndexQuery(type: "DocumentReference", clauses: patients + [present])
    }
}

extension RecordIndex {
    /// How many sealed documents there are of the patients that a search names, for its first page.
    package func sealedDocuments(_ search: IndexQuery, in scope: IndexScope) throws -> Int {
        guard var query = SealedMark.query(beside: search) else { return 0 }
        query.countOnly = true
        return Int(try ask { try $0.find(query, in: scope) }.total ?? 0)
    }
}

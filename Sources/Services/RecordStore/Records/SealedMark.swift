import FHIR
import Identity
package import SearchIndex

/// An internal index entry on documents with end-to-end encrypted content. The node cannot search
/// them, so searches report their number.
package enum SealedMark {
    private static let parameter = "cairn-sealed"
    private static let code = "content"

    /// The entry for a DocumentReference to an end-to-end encrypted file; otherwise none.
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

    /// Matches only marked records.
    private static var present: IndexClause {
        .token(parameter: parameter, anyOf: [.noSystem(code: code)])
    }

    /// The part of a clause that names patients, as a compartment does among other parameters.
    private static func patients(_ clause: IndexClause) -> IndexClause? {
        switch clause {
        case .reference("patient", _), .reference("subject", _): clause
        case .any(let alternatives): alternatives.lazy.compactMap(patients).first
        default: nil
        }
    }

    /// A query for the marked documents of the patients that a search names; `nil` if it names
    /// none, or is not for a first page.
    package static func query(beside search: IndexQuery) -> IndexQuery? {
        let patients = search.clauses.compactMap(patients)
        guard !patients.isEmpty, search.cursor == nil, !search.countOnly else { return nil }
        return IndexQuery(type: "DocumentReference", clauses: patients + [present])
    }
}

extension RecordIndex {
    /// Counts the end-to-end encrypted documents of a search's patients, on its first page.
    package func sealedDocuments(_ search: IndexQuery, in scope: IndexScope) throws -> Int {
        guard var query = SealedMark.query(beside: search) else { return 0 }
        query.countOnly = true
        return Int(try ask { try $0.find(query, in: scope) }.total ?? 0)
    }
}

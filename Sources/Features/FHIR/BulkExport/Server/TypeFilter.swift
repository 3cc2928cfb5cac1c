import CairnKit

/// One search of `_typeFilter`, such as `Condition?clinical-status=active`.
struct TypeFilter: Sendable, Codable {
    let type: String
    private var query: String

    /// The searches in one value. A comma separates two only before `Type?`.
    static func list(_ value: String) -> [TypeFilter] {
        var filters: [TypeFilter] = []
        for part in value.split(separator: ",", omittingEmptySubsequences: false) {
            let text = part.drop { $0 == " " }
            let type = text.prefix(while: \.isLetter)
            if text[type.endIndex...].first == "?" {
                filters.append(
                    TypeFilter(type: String(type), query: String(text.dropFirst(type.count + 1))))
            } else if filters.isEmpty {
                return [TypeFilter(type: String(type), query: "")]
            } else {
                filters[filters.count - 1].query += "," + part
            }
        }
        return filters
    }

    /// - Parameter rows: the records to which the search is limited.
    /// - Throws: `NodeError.badRequest` unless it consists of valid criteria.
    func search(_ index: RecordIndex, base: ServerBase?, among rows: [VersionRow] = []) throws
        -> SearchQuery
    {
        try index.parsing { known in
            var pairs = try QueryString.pairs(query)
            guard !pairs.isEmpty, pairs.allSatisfy({ !$0.value.isEmpty }) else {
                throw NodeError(.badRequest, "expected Type?name=value")
            }
            guard FHIRDefinitions.shared.isResourceType(type) else {
                throw NodeError(.badRequest, FHIRDefinitions.shared.unknownTypeMessage(type))
            }
            if !rows.isEmpty { pairs.append(("_id", rows.map(\.fhirID).joined(separator: ","))) }
            let search = try SearchQuery(type: type, parameters: pairs, base: base, known: known)
            guard search.criteria.count >= pairs.count else {
                throw NodeError(
                    .badRequest, "result parameters such as _include and _sort are not allowed")
            }
            return search
        }
    }
}

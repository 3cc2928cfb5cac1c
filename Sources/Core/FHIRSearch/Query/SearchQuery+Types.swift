package import FHIR
import SearchIndex

/// Searches of several types: one query for each, whose pages the index merges.
extension SearchQuery {
    /// The resources that belong with one Patient, Encounter, Practitioner, RelatedPerson or
    /// Device.
    package struct Compartment: Sendable {
        let type: String
        let id: String
        /// Each member type's linking parameters.
        let members: [String: [String]]

        /// Nil where R4 defines no compartment for the type.
        package init?(type: String, id: String) {
            guard var members = SearchTables.shared.compartments[type] else { return nil }
            members[type, default: []].append("{def}")
            self.type = type
            self.id = id
            self.members = members
        }
    }

    /// A search of the system or of a compartment. Each criterion must exist on each type.
    ///
    /// - Parameter type: `nil` for those of `_type`, or else all.
    package static func across(
        type: String?, in compartment: Compartment?, parameters: Pairs, base: ServerBase?,
        known: SearchParameters, isLenient: Bool
    ) throws(SearchError) -> [SearchQuery] {
        let all =
            compartment?.members.keys.sorted() ?? FHIRDefinitions.shared.resourceTypes
        var types = type.map { [$0] } ?? []
        var rest = Pairs()
        for pair in parameters {
            guard type == nil, pair.name == "_type" else {
                rest.append(pair)
                continue
            }
            types += pair.value.split(separator: ",").map(String.init)
        }
        let reader = CriterionReader(known: known, base: base)
        var queries: [SearchQuery] = []
        var budget = CriterionReader.clausesMax
        for type in types.isEmpty ? all : Set(types).sorted() {
            var query = try SearchQuery(type, rest, reader, isLenient)
            // Only the first query carries the includes.
            rest.removeAll { SearchInclude.isNamed($0.name) }
            if let compartment { query.add(try compartment.criterion(for: type, reader)) }
            // Each type parses the values again, so charge for each.
            budget -= rest.reduce(0) { $0 + $1.value.utf8.count } / 64
            guard budget > 0 else {
                throw SearchError(.tooMany, "_type", "too many types for so many values")
            }
            queries.append(query)
        }
        // A parameter ignored for one type is ignored for all, to match the one self link.
        let ignored = Set(queries.flatMap(\.ignored))
        guard queries.contains(where: { $0.ignored != ignored }) else { return queries }
        return try across(
            type: type, in: compartment,
            parameters: parameters.filter { !ignored.contains($0.name) },
            base: base, known: known, isLenient: false
        ).map { $0.ignoring(ignored) }
    }
}

extension SearchQuery.Compartment {
    fileprivate func criterion(
        for member: String, _ reader: CriterionReader
    ) throws(SearchError) -> SearchCriterion {
        guard let codes = members[member] else {
            throw SearchError(
                .malformedValue, "_type", "\(member) is not in the \(type) compartment")
        }
        var clauses: [IndexClause] = []
        for code in Set(codes).sorted() {
            if code == "{def}" {
                clauses.append(.fhirId(anyOf: [id]))
            } else if reader.known.parameter(code, of: member) != nil {
                let parameter = try reader.parameter(code, of: member, name: code)
                clauses += parameter.entryNames.map {
                    .reference(parameter: $0, anyOf: [ReferenceMatch(type: type, id: id)])
                }
            }
        }
        return SearchCriterion(code: "_compartment", modifier: nil, clause: .anyOf(clauses))
    }
}

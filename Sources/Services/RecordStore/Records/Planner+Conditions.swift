import FHIR
import FHIRSearch
import Identity
import NodeSupport
import SearchIndex

/// How a write names the resource that it changes.
package enum ResourceSelector: Sendable {
    case id(String)
    /// The query of a conditional interaction, as written.
    case criteria(String)

    var id: String? { if case .id(let id) = self { id } else { nil } }

    /// As `Interaction.changedTarget` has it.
    func target(_ type: String) -> String {
        switch self {
        case .id(let id): "\(type)/\(id)"
        case .criteria(let query): "\(type)?\(query)"
        }
    }
}

/// Conditional update, patch and delete, and the criteria that they share with conditional create.
extension Planner {
    /// The one resource that matches, or a new one. A new one takes the reservations of a
    /// conditional create, so that concurrent requests create it once.
    ///
    /// - Parameter deleted: `Type/id` of what the same transaction deletes first.
    func updateTarget(
        type: String, criteria: String, _ resource: JSONView, ifMatch: String?, position: Int,
        deleted: Set<String> = []
    ) throws -> Target {
        try request.reader?.requireSearchScope(type)
        var new = try createTarget(
            type: type, ifNoneExist: criteria, resource: resource, position: position)
        let id = resource["id"]?.string
        if let match = new.satisfiedBy, !deleted.contains(match.reference) {
            guard id ?? match.fhirID == match.fhirID else {
                throw NodeError(
                    .badRequest, "the resource's id differs from that of the \(type) that matches",
                    hint: "leave the id out, or correct the criteria")
            }
            return try updateTarget(
                after: match, type: type, id: match.fhirID, ifMatch: ifMatch, position: position)
        }
        guard let id else {
            try check(ifMatch, against: nil, type: type)
            // Unlike a conditional create, this write is never satisfied by another record.
            new.conditional = false
            new.satisfiedBy = nil
            return new
        }
        let current = try index.current(type: type, fhirID: id)
        var target = try updateTarget(
            after: current, type: type, id: id, ifMatch: ifMatch, position: position)
        if let current, !current.deleted {
            // It may have been created since the search, by a request with the same criteria.
            let query = try condition(type: type, criteria, for: resource, id: id)
            let scope = request.reader?.scope ?? RecordIndex.everything
            guard try index.matches(query, atMost: 1, in: scope).isEmpty else { return target }
            try request.reader?.noteNamed([current])
            throw NodeError(
                .conflict, "a \(type) with this id exists, but does not match the criteria",
                hint: "update it by its id, or leave the id out to create another one")
        }
        target.claims += new.claims
        target.held = new.held
        return target
    }

    /// The one resource that a conditional patch or delete matches, among those that its author may
    /// see; `nil` if none.
    ///
    /// - Throws: `preconditionFailed` if several match.
    func match(type: String, criteria: String) throws -> VersionRow? {
        try requireRecordType(type)
        try request.reader?.requireSearchScope(type)
        let query = try condition(type: type, criteria)
        let rows = try index.matches(
            query, atMost: 2,
            in: request.reader?.scope ?? RecordIndex.everything, prefersInUse: false)
        try request.reader?.noteNamed(rows)
        try index.noteChains(of: query, to: rows, request.reader)
        guard rows.count < 2 else { throw NodeError.severalMatches(type) }
        return rows.first
    }

    /// Refuses to repeat a create whose resource does not meet its own condition. No search finds
    /// the first, so each repeat would duplicate it; returning it could give the wrong patient.
    ///
    /// - Parameter holders: records created under the same condition. Hidden ones do not count.
    func refuseRepetition(after holders: [VersionRow]) throws {
        let scope = request.reader?.scope ?? RecordIndex.everything
        for holder in holders {
            let query = try condition(type: holder.type, "_id=\(holder.fhirID)")
            guard try !index.matches(query, atMost: 1, in: scope).isEmpty else { continue }
            try request.reader?.noteNamed([holder])
            throw NodeError.repeatedCondition(creator: "an earlier request")
        }
    }

    /// The record to delete; `nil` where there is none, or it is gone already.
    func deleteTarget(
        type: String, _ selector: ResourceSelector, ifMatch: String?, position: Int
    ) throws -> Target? {
        let current: VersionRow?
        switch selector {
        case .id(let id):
            current = try index.current(type: type, fhirID: id)
            if current == nil { request.reader?.noteAbsence() }
        case .criteria(let criteria): current = try match(type: type, criteria: criteria)
        }
        return try deleteTarget(after: current, type: type, ifMatch: ifMatch, position: position)
    }

    /// Parses a condition into a search.
    ///
    /// - Parameters:
    ///   - resource: what is created if nothing matches. An unescaped, ambiguous value is parsed so
    ///     that this resource matches, or a retry would be refused.
    ///   - id: restricts the search to this resource.
    func condition(
        type: String, _ text: String, for resource: JSONView? = nil, id: String? = nil
    ) throws -> SearchQuery {
        guard let text = ConditionalQuery.query(text, type: type, base: request.base) else {
            throw NodeError(.badRequest, ConditionalQuery.refusal(type: type))
        }
        var parameters = try index.parsing { _ in try QueryString.pairs(text) }
        if let resource { reread(&parameters, as: text, type: type, resource) }
        if let id { parameters.append(("_id", id)) }
        let query = try index.writeCondition(type: type, parameters, base: request.base)
        guard !query.criteria.isEmpty else {
            throw NodeError(
                .badRequest, "the condition has no search criteria",
                hint: "name the resource, as in \(type)?identifier=system|value")
        }
        return query
    }

    /// Gives each parameter the first reading of its value that the resource meets, if any.
    private func reread(
        _ parameters: inout [(name: String, value: String)], as text: String, type: String,
        _ resource: JSONView
    ) {
        var known: [SearchEntry]?
        for (place, part) in text.utf8.split(separator: UInt8(ascii: "&")).enumerated() {
            let written = Substring(part.drop { $0 != UInt8(ascii: "=") }.dropFirst())
            let readings = ConditionalQuery.readings(of: written)
            guard readings.count > 1 else { continue }
            let entries = known ?? SearchIndexer.entries(of: resource, parameters: index.parameters)
            known = entries
            let name = parameters[place].name
            let met = readings.first { value in
                let query = try? index.condition(type: type, [(name, value)], base: request.base)
                return query?.matches(entries) ?? false
            }
            if let met { parameters[place].value = met }
        }
    }
}

extension NodeError {
    /// A conditional write would create a second resource under one condition.
    static func repeatedCondition(creator: String) -> NodeError {
        NodeError(
            .badRequest,
            "the condition does not match the resource that \(creator) created under it, "
                + "so this write would create a duplicate",
            hint: "use criteria that the resource meets, percent-encoded as UTF-8")
    }

    /// A condition must name one resource.
    static func severalMatches(_ type: String) -> NodeError {
        NodeError(
            .preconditionFailed, "the condition matches more than one \(type)",
            hint: "narrow the criteria")
    }
}

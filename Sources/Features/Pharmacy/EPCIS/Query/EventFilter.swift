import CairnKit

/// One parameter of a SimpleEventQuery.
struct EventFilter: Sendable {
    typealias Test = @Sendable (EPCISEvent, LinkedDataContext) -> Bool

    /// Holds for every batch with a matching event; `nil` where the index cannot tell.
    var clause: IndexClause?
    let matches: Test

    /// - Parameter value: alternatives are separated by `|`.
    /// - Throws: `NodeError.badRequest` for an unknown parameter or an unusable value.
    static func named(_ name: String, _ value: String) throws -> EventFilter {
        let (prefix, rest) = name.cut(at: "_")
        if prefix == "EXISTS" { return try existence(name, of: rest, value) }
        if let field = EventField.named[name] { return try oneOf(field, name, value) }
        if prefix == "EQ", let filter = try typed(name, rest, value) { return filter }
        guard let relation = Comparison.Relation(rawValue: prefix) else { throw unknown(name) }
        if let filter = try time(name, rest, relation, value) { return filter }
        if let filter = try measure(name, rest, relation, value) { return filter }
        guard let field = ExtensionField(rest) else { throw unknown(name) }
        let comparison = try Comparison(relation, name, value, takes: .any)
        return EventFilter { event, context in
            field.values(in: event.json, context).contains(where: comparison.holds)
        }
    }

    private static func unknown(_ name: String) -> NodeError {
        guard !["WD_", "HASATTR_", "EQ_ATTR_", "EQATTR_"].contains(where: { name.hasPrefix($0) })
        else {
            return .parameter(name, "needs master data, which this repository does not keep")
        }
        let meant = EventField.named.keys.sorted().first {
            [$0.lowercased(), $0.cut(at: "_").rest.lowercased()].contains(name.lowercased())
        }
        return .parameter(name, "is unknown" + (meant.map { "; did you mean \($0)?" } ?? ""))
    }

    // MARK: Lists of values

    static func oneOf(_ field: EventField, _ name: String, _ value: String) throws -> EventFilter {
        var isWords = name == "eventType" || name == "EQ_action"
        if case .term = field.kind { isWords = true }
        // Commas may be part of a serial number, but not of these.
        let values = value.split { $0 == "|" || isWords && $0 == "," }.map(String.init)
        guard !values.isEmpty else { throw NodeError.parameter(name, "needs a value") }
        guard name != "EQ_action" || values.allSatisfy(EventSchema.actions.contains) else {
            throw NodeError.parameter(name, "takes ADD, OBSERVE or DELETE")
        }
        let takesPatterns = field.parameter == EventField.anyObject.parameter
        let prefixes = takesPatterns ? values.compactMap(GS1Key.prefix) : []
        let others = values.filter { !takesPatterns || GS1Key.prefix(ofPattern: $0) == nil }
        guard !others.contains(where: { $0.hasPrefix("urn:epc:idpat:") && $0.contains("*") }) else {
            throw NodeError.parameter(
                name,
                "has an invalid pattern; expected one like urn:epc:idpat:sgtin:0614141.107346.*")
        }
        let exact = Set(others.map(field.normal))
        let tokens: [TokenMatch] = exact.map { .noSystem(code: $0) } + prefixes.map { .prefix($0) }
        return EventFilter(clause: field.parameter.map { .token(parameter: $0, anyOf: tokens) }) {
            event, _ in
            field.texts(in: event.json).contains { text in
                let normal = field.normal(text)
                return exact.contains(normal) || prefixes.contains { normal.hasPrefix($0) }
            }
        }
    }

    /// `EQ_bizTransaction_po`, `EQ_source_owning_party`.
    private static func typed(_ name: String, _ rest: String, _ value: String) throws
        -> EventFilter?
    {
        let (key, type) = rest.cut(at: "_")
        guard ["bizTransaction", "source", "destination"].contains(key),
            let field = EventField.named["EQ_" + key]
        else { return nil }
        let types: Vocabulary = key == "bizTransaction" ? .transactionType : .partyType
        guard let sought = types.admitted(type).map(types.shortName) else { throw unknown(name) }
        let ids = Set(value.split(separator: "|").map { field.normal(String($0)) })
        return EventFilter(clause: try oneOf(field, name, value).clause) { event, _ in
            event.json.values(at: [key + "List"]).contains {
                $0["type"]?.string.map(types.shortName) == sought
                    && ids.contains(field.normal($0[key]?.string ?? ""))
            }
        }
    }

    private static func existence(_ name: String, of rest: String, _ value: String) throws
        -> EventFilter
    {
        guard let isWanted = ["": true, "true": true, "false": false][value.lowercased()] else {
            throw NodeError.parameter(name, "takes true, false or no value")
        }
        if rest == "errorDeclaration" {
            return EventFilter(clause: isWanted ? hasDeclaration : nil) { event, _ in
                event.isErrorDeclaration == isWanted
            }
        }
        guard let field = ExtensionField(rest) else { throw unknown(name) }
        return EventFilter { event, context in
            field.values(in: event.json, context).isEmpty != isWanted
        }
    }

    private static let hasDeclaration = EventField.declaration.parameter.map {
        IndexClause.token(parameter: $0, anyOf: [.prefix("")])
    }

    // MARK: Times and numbers

    private static let timePaths: [String: [[String]]] = {
        let metadata = ["sensorElementList", "sensorMetadata"]
        return [
            "eventTime": [["eventTime"]], "recordTime": [],
            "errorDeclarationTime": [["errorDeclaration", "declarationTime"]],
            "startTime": [metadata + ["startTime"]], "endTime": [metadata + ["endTime"]],
            "time": [metadata + ["time"], ["sensorElementList", "sensorReport", "time"]],
        ]
    }()

    private static func time(
        _ name: String, _ field: String, _ relation: Comparison.Relation, _ value: String
    ) throws -> EventFilter? {
        guard let paths = timePaths[field] else { return nil }
        guard let sought = Comparison.timeMs(value) else {
            throw NodeError.parameter(
                name, "takes a time with its zone, such as 2026-03-01T09:30:00Z")
        }
        let range = [relation.ofRanges(sought)]
        guard field != "recordTime" else {
            return EventFilter(clause: .lastUpdated(anyOf: range)) { event, _ in
                relation.holds(event.recordTimeMs, sought)
            }
        }
        let clause = IndexClause.date(parameter: EventBatch.timeParameter, anyOf: range)
        return EventFilter(clause: field == "eventTime" ? clause : nil) { event, _ in
            paths.flatMap(event.json.values).compactMap(\.timeMs).contains {
                relation.holds($0, sought)
            }
        }
    }

    private static let measures = [
        "quantity", "value", "minValue", "maxValue", "meanValue", "sDev", "percRank", "percValue",
    ]

    /// `GT_value`, or `GT_value_CEL` for one unit.
    private static func measure(
        _ name: String, _ rest: String, _ relation: Comparison.Relation, _ value: String
    ) throws -> EventFilter? {
        let (key, unit) = rest.cut(at: "_")
        guard measures.contains(key), unit.isEmpty || EventSchema.isUnit(unit.utf8) else {
            return nil
        }
        let comparison = try Comparison(relation, name, value, takes: .numbers)
        let paths =
            key == "quantity"
            ? EventField.quantityLists.map { [$0] } : [["sensorElementList", "sensorReport"]]
        return EventFilter { event, _ in
            paths.flatMap(event.json.values).contains {
                (unit.isEmpty || $0["uom"]?.string == unit) && $0[key].map(comparison.holds) == true
            }
        }
    }
}

extension String {
    /// What precedes and follows the first separator; all and nothing where there is none.
    func cut(at separator: Character) -> (first: String, rest: String) {
        guard let index = firstIndex(of: separator) else { return (self, "") }
        return (String(self[..<index]), String(self[index...].dropFirst()))
    }
}

extension NodeError {
    static func parameter(_ name: String, _ problem: String) -> NodeError {
        NodeError(
            .badRequest, "the parameter \(name.prefix(100)) \(problem)",
            hint: "docs/guides/epcis.md lists the parameters")
    }

    static let badPageToken = NodeError(
        .badRequest, "the nextPageToken is not valid for this query",
        hint: "follow the Link header unchanged")
}

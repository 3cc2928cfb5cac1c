import CairnKit

/// The conditions by which orders and results are found in the index.
extension IndexClause {
    static func codes(_ parameter: String, _ codes: some Sequence<String>) -> IndexClause {
        .token(parameter: parameter, anyOf: codes.map { .anySystem(code: $0) })
    }

    /// Results of any of these ServiceRequests.
    static func basedOn(_ ids: some Sequence<String>) -> IndexClause {
        .reference(
            parameter: "based-on", anyOf: ids.map { ReferenceMatch(type: "ServiceRequest", id: $0) }
        )
    }

    /// Orders that have a result for which a condition holds.
    static func hasResult(
        _ condition: IndexClause, types: [String] = ResultPart.types
    ) -> IndexClause {
        .anyOf(types.map { .reverseChain(IndexLink(parameter: "based-on", type: $0), condition) })
    }

    /// Orders that are in force and have no final report.
    static var waiting: [IndexClause] {
        let reported = hasResult(.status(ResultPart.finalStatuses), types: ["DiagnosticReport"])
        return [.status(["active"]), .not(reported)]
    }

    /// Each shows that an order is for one of these departments.
    static func marks(of departments: [Department], _ catalogue: Catalogue) -> [IndexClause] {
        let categories = departments.flatMap {
            [$0.category.code, $0.section, $0.observationCategory]
        }
        let codes = catalogue.entries.filter { departments.contains($0.department) }.map(\.code)
        return [.codes("category", categories), .codes("code", codes)]
    }

    /// Orders that have such a mark, or else no category and no code of a referral. It is negated
    /// twice, so that the index tests it on candidates and does not search by it.
    static func mayBe(for departments: [Department], _ catalogue: Catalogue) -> IndexClause {
        let isOther = IndexClause.any([
            .missing(parameter: "category", false), .codes("code", Order.referralCodes.sorted()),
        ])
        return .not(.all([isOther, .not(.any(marks(of: departments, catalogue)))]))
    }

    /// Results whose clinical time, if they have one, did not end more than so long ago.
    static func taken(withinDays days: Int, of nowMs: UInt64) -> IndexClause {
        let sinceMs = DateMatch.within(days: days, of: nowMs).lowMs
        let before = DateMatch(.endsBefore, lowMs: sinceMs, highMs: sinceMs)
        return .not(.date(parameter: "date", anyOf: [before]))
    }

    /// Results that were issued no more than so long ago. An Observation matches only if it was
    /// issued days after it was taken, as a culture is.
    static func issued(withinDays days: Int, of nowMs: UInt64) -> IndexClause {
        let recent = DateMatch.within(days: days, of: nowMs)
        return .any(
            ["issued", OrdersFeature.issuedParameter].map { .date(parameter: $0, anyOf: [recent]) })
    }

    /// Results that are more than announced.
    static var isReported: IndexClause {
        .token(parameter: "status", anyOf: [.anySystem(code: "registered")], negated: true)
    }
}

extension RecordIndex {
    /// All matches, without an access decision.
    func all(_ type: String, _ clauses: [IndexClause]) throws -> [FoundRecord] {
        try rows(IndexQuery(type: type, clauses: clauses, limit: .max), in: .whole)
    }

    func holds(_ clauses: [IndexClause], _ found: FoundRecord) throws -> Bool {
        try ask { try $0.holds(clauses, for: found.row.record) }
    }

    /// The DiagnosticReports that have a result among their values.
    func reports(naming result: VersionRow) throws -> [FoundRecord] {
        let value = ReferenceMatch(type: result.type, id: result.fhirID)
        return try all("DiagnosticReport", [.reference(parameter: "result", anyOf: [value])])
    }

    /// The ids of the ServiceRequests that results are based on, without opening them. Asking for
    /// orders by `hasResult` would look at every order that there ever was.
    func orderIDs(of results: [FoundRecord]) throws -> [String] {
        try results.flatMap { result in
            try ask { try $0.entries(result.row.record) }.compactMap { entry -> String? in
                guard entry.parameter == "based-on",
                    case .reference("ServiceRequest"?, let id) = entry.value
                else { return nil }
                return id
            }
        }
    }
}

extension DateMatch {
    /// From so many days before a moment on.
    static func within(days: Int, of nowMs: UInt64) -> DateMatch {
        let fromMs = Int64(clamping: nowMs) - Duration.days(days).signedMs
        return DateMatch(.greaterOrEqual, lowMs: fromMs, highMs: fromMs)
    }
}

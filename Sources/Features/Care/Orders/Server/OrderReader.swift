package import CairnKit

/// Reads orders and their results as the caller sees them.
package struct OrderReader: Sendable {
    let reader: RecordReader
    private var records: Records { reader.records }
    private var access: AccessControl { reader.access }

    /// An order with its results.
    ///
    /// - Throws: `NodeError.notFound` alike where it is unknown or hidden.
    func result(ofOrder id: String) async throws -> OrderResult {
        try await result(
            of: try Order(await reader.read(type: "ServiceRequest", id: id), access.testCatalogue))
    }

    /// What is based on an order, and the values that its reports name.
    func result(of order: Order) async throws -> OrderResult {
        let found = try ResultPart.types.flatMap {
            try reader.find($0, [.basedOn([order.id])], limit: .max)
        }
        var parts = try await access.parts(reader.opened(all: found))
        let named = parts.flatMap(\.valueIDs)
        var known = Set(parts.filter { !$0.isReport }.map(\.stored.row.fhirID))
        for report in parts.filter(\.isReport) {
            parts += try await values(
                report.valueIDs.filter { known.insert($0).inserted }, of: report)
        }
        // Copies arrive in any order; a report has its own.
        func place(_ part: ResultPart) -> Int {
            named.firstIndex(of: part.stored.row.fhirID) ?? .max
        }
        return OrderResult(
            order: order, parts: parts.filter { !$0.isPlaceholder }.sorted { place($0) < place($1) }
        )
    }

    /// The visible ones of a report's Observations, unless they were moved to another patient.
    func values(_ ids: [String], of report: ResultPart) async throws -> [ResultPart] {
        let found = try ids.compactMap {
            try reader.referenced(type: "Observation", id: $0)
        }
        return try await access.parts(reader.opened(all: found)).filter {
            $0.stored.sidecar.patient == report.stored.sidecar.patient
        }
    }

    /// Whether an order that another member placed is addressed to this one. It may also be here
    /// as part of a shared record.
    func isAddressedHere(copy: FoundRecord) throws -> Bool {
        try access.decide(
            copy.data, .read, for: reader.request, reader.caller,
            at: try access.environment(for: reader.request),
            steps: [.order]
        ).isPermitted
    }

    /// Whether this member is to carry out an order.
    func isPerformedHere(_ order: Order) throws -> Bool {
        guard order.isActionable else { return false }
        guard order.custodian == nil else {
            return try records.index.found(record: order.stored.row.record).map(isAddressedHere)
                ?? false
        }
        let performers = order.resource.references("performer")
        let members = try performers.compactMap(member)
        if !members.isEmpty { return members.contains(access.member) }
        // A ward or a colleague is here; a name alone, or another server's resource, is not.
        return performers.isEmpty
            || performers.contains { performer in
                if case .relative? = performer.target { true } else { false }
            }
    }

    /// The member that a performer is, or works at.
    func member(of performer: ReferenceView) throws -> Identifier? {
        if let id = performer.id(ofType: "Organization") {
            return try records.index.current(type: "Organization", fhirID: id).flatMap {
                try records.index.member(behind: $0)
            }
        }
        if let identifier = performer.identifier, identifier.system == Order.memberSystem {
            return identifier.value.flatMap { Identifier(hex: $0) }
        }
        let person = try performer.literal.flatMap { try records.index.people(behind: $0).first }
        return try person.flatMap { try records.state.person($0) }.flatMap { Identifier($0.member) }
    }

    /// Visits the visible orders on radiology's worklist that are known to be for imaging, with
    /// their names in the catalogue. A visitor that shows one MUST `note` the read.
    ///
    /// - Parameters:
    ///   - clauses: narrow them.
    ///   - marks: chooses, in their place, among the orders that name no department.
    /// - Returns: whether it visited all.
    package func forEachImagingOrder(
        where clauses: [IndexClause] = [], unassigned marks: IndexClause? = nil,
        _ visit: (FoundRecord, StoredVersion, String?) async throws -> Void
    ) async throws -> Bool {
        let catalogue = access.testCatalogue
        let known = IndexClause.any(IndexClause.marks(of: [.radiology], catalogue))
        let chosen = marks.map { [$0, .missing(parameter: "category", true), .not(known)] }
        let found = try reader.find(
            "ServiceRequest",
            clauses + IndexClause.waiting + (chosen ?? [known]),
            sort: .lastUpdatedAscending, limit: .max)
        var isWhole = true
        for one in found {
            do {
                let order = try Order(
                    try await records.open(one.row, for: .decided, isDecided: true), catalogue)
                guard order.departments.contains(.radiology), try isPerformedHere(order) else {
                    continue
                }
                try await visit(one, order.stored, order.entry?.name)
            } catch let error as NodeError {
                // One damaged record must not hide the others.
                FailureLog.note("reading an imaging order", error)
                isWhole = false
            }
        }
        return isWhole
    }
}

extension RecordReader {
    package var orders: OrderReader { OrderReader(reader: self) }
}

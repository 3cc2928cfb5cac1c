import AccessPolicy
import Contracts
import FHIR
import LedgerCore
import LedgerRuntime
import RecordStore
import SearchIndex

/// Orders and results as one caller sees them.
extension RecordReader {
    /// Of one type, for one order: more than any panel has values.
    private static let partsMax = 500

    func mayRead(_ found: FoundRecord) throws -> Bool {
        try judge(found, .read).decision.isPermitted
    }

    /// Visible records from the index. `opened(all:)` writes the audit events.
    func find(
        _ type: String, _ clauses: [IndexClause], sort: IndexSort = .creation, limit: Int
    ) throws -> [FoundRecord] {
        try records.index.rows(
            IndexQuery(type: type, clauses: clauses, sort: sort, limit: limit), in: scope)
    }

    func opened(all found: [FoundRecord]) async throws -> [StoredVersion] {
        var versions = [StoredVersion]()
        try await scan(found) {
            versions.append($0)
            return true
        }
        return versions
    }

    /// An order with its results.
    ///
    /// - Throws: `NodeError.notFound` alike where it is unknown or hidden.
    func result(ofOrder id: String) async throws -> OrderResult {
        try await result(
            of: try Order(await read(type: "ServiceRequest", id: id), access.testCatalogue))
    }

    /// What is based on an order, and the values that its reports name.
    func result(of order: Order) async throws -> OrderResult {
        let found = try ResultPart.types.flatMap {
            try find($0, [.basedOn([order.id])], limit: RecordReader.partsMax)
        }
        var parts = try await access.parts(opened(all: found))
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
        let found = try ids.prefix(RecordReader.partsMax).compactMap {
            try referenced(type: "Observation", id: $0)
        }
        return try await access.parts(opened(all: found)).filter {
            $0.stored.sidecar.patient == report.stored.sidecar.patient
        }
    }

    /// Whether an order that another member placed is addressed to this one. It may also be here
    /// as part of a shared record.
    func isAddressedHere(copy: FoundRecord) throws -> Bool {
        try access.decide(
            copy.data, .read, for: request, caller, at: try access.house(), steps: [.order]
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
}

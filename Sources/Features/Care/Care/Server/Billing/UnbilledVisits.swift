import CairnKit

/// Keeps the closed visits that have no invoice, or have orders from after their last one.
struct UnbilledVisits: WorklistRule {
    /// How a visit came onto the list. The raw values are stored.
    enum Arrival: UInt8, Sendable {
        case timely = 0
        /// It may have been billed elsewhere.
        case late = 1
        /// It has orders from after its last invoice.
        case extended = 2
    }

    static let name = "unbilled-visits"
    /// A visit that arrives this long after its end is late. A feed may be down for days.
    private static let lateMs = Duration.days(7).signedMs
    private static let orderTypes = ["ServiceRequest", "Procedure", "MedicationRequest"]
    static let closed: [IndexClause] = [.status(["finished"]), CopyMark.absent]

    let records: Records

    private var index: RecordIndex { records.index }

    var loadsOnFirstRead: Bool { true }

    func candidates() -> [IndexQuery] { [IndexQuery(type: "Encounter", clauses: Self.closed)] }

    func follows(_ change: FoundRecord) -> Bool {
        guard change.data.share == nil else { return false }
        let type = change.row.type
        // After a merge, another Patient's orders count in a visit.
        return type == "Encounter" || type == "Invoice" || Self.orderTypes.contains(type)
            || type == "Patient" && change.row.version > 1
    }

    func affected(by change: FoundRecord) throws -> [Identifier] {
        let row = change.row
        guard row.type != "Encounter" else { return [row.record] }
        let entries = try index.ask { try $0.entries(row.record) }
        var visits = try entries.compactMap { entry in
            switch (entry.parameter, entry.value) {
            case ("encounter", .reference("Encounter"?, let id)),
                ("identifier", .token(InvoiceMark.visit?, let id)):
                try index.current(type: "Encounter", fhirID: id)
            default: VersionRow?.none
            }
        }
        // Only the desk's own invoices, while they exist, still say which visit they were for.
        let isNumbered = entries.contains {
            if case .token(InvoiceMark.number?, _) = $0.value { true } else { false }
        }
        let isRevised = row.version > 1 || entries.isEmpty
        guard row.type == "Patient" || row.type == "Invoice" && isRevised && !isNumbered,
            let subject = change.data.subject
        else { return visits.map(\.record) }
        let merged = try index.merged(with: subject)
        // Without a merge, a Patient's change can only close visits, and those are judged anyway.
        if row.type == "Invoice" || !merged.isEmpty {
            for subject in [subject] + merged {
                visits += try index.records(ofSubject: subject, type: "Encounter")
            }
        }
        return visits.map(\.record)
    }

    func item(for found: FoundRecord, wasListed: Bool) async throws -> Arrival? {
        let visit = found.row
        guard visit.type == "Encounter",
            try index.ask({ try $0.holds(Self.closed, for: visit.record) })
        else { return nil }
        if let billedMs = try billedMs(visit) {
            return try orders(in: visit, afterMs: billedMs).isEmpty ? nil : .extended
        }
        return try await arrival(of: visit)
    }

    /// None for an extended visit, because `affected` misses an order that leaves it.
    func summary(of item: Arrival) -> [UInt8]? { item == .extended ? nil : [item.rawValue] }

    func item(for found: FoundRecord, summary: [UInt8]) -> Arrival? {
        summary.first.flatMap { Arrival(rawValue: $0) }
    }

    /// `nil` for history: a visit that was already closed when it came, and came from another
    /// server's export or from a clinical document, or came late and is older than any chart here.
    private func arrival(of visit: VersionRow) async throws -> Arrival? {
        let endMs = try index.ask { try $0.entries(visit.record) }.compactMap { entry -> Int64? in
            guard entry.parameter == "date", case .date(let low, let high, _) = entry.value else {
                return nil
            }
            return high == .max ? low : high
        }.min()
        let isLate = try endMs ?? .max < createdMs(visit) - Self.lateMs
        let isOlder = try isLate && endMs ?? .max < firstChartMs()
        let isHistory = isOlder || visit.fhirID.hasPrefix(Records.entryPrefix)
        if isHistory, visit.version == 1 { return nil }
        let loaded = try await records.open(visit, for: .rule).parsed().loadedVersion
        guard isHistory || isLate || loaded != nil,
            let arrived = try index.version(record: visit.record, loaded ?? 1), !arrived.deleted,
            try await records.open(arrived, for: .rule).parsed()["status"]?.string == "finished"
        else { return .timely }
        return isHistory || loaded != nil ? nil : .late
    }

    /// When this member registered its first Patient.
    private func firstChartMs() throws -> Int64 {
        let query = IndexQuery(type: "Patient", clauses: [CopyMark.absent], limit: 1)
        return try index.rows(query, in: .whole).first.map { try createdMs($0.row) } ?? .max
    }

    /// When a visit's last invoice was issued, apart from cancelled ones.
    func billedMs(_ visit: VersionRow) throws -> Int64? {
        try invoices(for: [visit]).map { try createdMs($0.row) }.max()
    }

    /// The FHIR ids of the visits that have an invoice, of these and perhaps others.
    func billed(among visits: [VersionRow]) throws -> Set<String> {
        var ids = Set<String>()
        for invoice in try invoices(for: visits) {
            for entry in try index.ask({ try $0.entries(invoice.row.record) })
            where entry.parameter == "identifier" {
                if case .token(InvoiceMark.visit?, let id) = entry.value { ids.insert(id) }
            }
        }
        return ids
    }

    private func invoices(for visits: [VersionRow]) throws -> [FoundRecord] {
        let named = visits.map { TokenMatch.exact(system: InvoiceMark.visit, code: $0.fhirID) }
        return try index.ownRecords(
            "Invoice",
            [.token(parameter: "identifier", anyOf: named), .status(["issued", "balanced"])])
    }

    /// The tests, medicines and procedures that were added to a visit after a time.
    func orders(in visit: VersionRow, afterMs: Int64) throws -> [FoundRecord] {
        let referral = IndexClause.token(
            parameter: "category", anyOf: RequestKind.allCases.map { .anySystem(code: $0.rawValue) }
        )
        let clauses: [IndexClause] = [.inVisit(visit), .not(referral)]
        return try Self.orderTypes.flatMap {
            try index.ownRecords($0, clauses + IndexClause.counted($0))
        }.filter {
            try $0.row.lastUpdatedMs > afterMs && createdMs($0.row) > afterMs
                && index.subjects(of: visit).contains($0.data.subject)
        }
    }

    private func createdMs(_ row: VersionRow) throws -> Int64 {
        try (index.version(record: row.record, 1) ?? row).lastUpdatedMs
    }
}

extension RecordIndex {
    /// This member's records, without an access decision.
    func ownRecords(_ type: String, _ clauses: [IndexClause]) throws -> [FoundRecord] {
        let query = IndexQuery(type: type, clauses: clauses + [CopyMark.absent], limit: .max)
        return try rows(query, in: .whole)
    }

    /// The subject of a record, and those merged with it, under which a visit's records may be
    /// filed.
    func subjects(of row: VersionRow) throws -> [Identifier?] {
        guard let subject = try subject(of: row.record) else { return [nil] }
        return try [subject] + merged(with: subject)
    }
}

extension Array {
    /// Its parts, each short enough for one query to name and for one page to answer.
    var inBatches: [[Element]] {
        stride(from: 0, to: count, by: IndexLimits.pageRowsMax).map {
            Array(self[$0...].prefix(IndexLimits.pageRowsMax))
        }
    }
}

extension IndexClause {
    static func inVisit(_ visit: VersionRow) -> IndexClause {
        .reference(parameter: "encounter", anyOf: [.init(type: visit.type, id: visit.fhirID)])
    }
}

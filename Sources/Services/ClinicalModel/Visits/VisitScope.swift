import AccessAudit
package import AccessPolicy
import CivilTime
import Contracts
package import FHIR
package import LedgerCore
import NodeSupport
package import RecordStore
package import SearchIndex

/// What belongs to a visit: the records that name it and, of a stay, also those dated during it.
package struct VisitScope {
    package let isStay: Bool
    /// A medicine that was changed from `openedMs` to `closedMs` was changed in the visit.
    package let openedMs, closedMs: Int64
    let reader: RecordReader
    private let id: String
    private let subjects: [Identifier]
    private let period: DateMatch

    /// Forms give times to the minute.
    private static let precisionMs = Duration.minutes(1).signedMs
    /// The longest that an emergency visit is taken to last, or one that states no end.
    private static let dayMs = Duration.days(1).signedMs

    /// - Parameter patient: the record of her Patient.
    package init(_ visit: StoredVersion, of patient: Identifier, _ reader: RecordReader)
        async throws
    {
        let json = try visit.parsed()
        let subjects = try reader.combined(patient).subjects
        let history = try reader.records.index.history(record: visit.row.record)
        let writtenMs = history.last?.lastUpdatedMs ?? visit.row.lastUpdatedMs
        let isStay = json["class"]?["code"]?.string == "IMP"
        let isOpen = RecordReader.openVisitStates.contains(json["status"]?.string ?? "")
        let nowMs = Int64(clamping: reader.records.clock())
        let startMs = json.period("period")?.startMs ?? writtenMs
        let endMs = json.period("period")?.endMs ?? (isOpen ? nowMs : startMs) + Self.dayMs
        let emergencyMs = try isStay ? Self.emergency(before: startMs, subjects, reader) : nil
        let closingMs = isOpen ? Int64.max : try await Self.closingMs(history, reader.records)
        let wasEnteredLive = (0..<Self.precisionMs).contains(writtenMs - startMs)
        self.isStay = isStay
        self.reader = reader.forPeople()
        self.subjects = subjects
        id = visit.row.fhirID
        openedMs = emergencyMs ?? (wasEnteredLive ? writtenMs : startMs)
        closedMs = max(endMs, closingMs ?? endMs)
        period = DateMatch(.approximately, lowMs: emergencyMs ?? startMs, highMs: endMs)
    }

    /// The start of the emergency visit that ended with the admission, and counts as its beginning.
    private static func emergency(
        before startMs: Int64, _ subjects: [Identifier], _ reader: RecordReader
    ) throws -> Int64? {
        let admission = DateMatch(.approximately, lowMs: startMs - precisionMs, highMs: startMs)
        let clauses: [IndexClause] = [
            .subject(anyOf: subjects), .status(["finished"]), CopyMark.absent,
            .token(parameter: "class", anyOf: [.anySystem(code: "EMER")]),
            .date(parameter: "date", anyOf: [admission]),
        ]
        return try reader.find("Encounter", clauses, limit: .max).map(\.data.dataMs)
            .filter { $0 > startMs - dayMs }.min()
    }

    /// When somebody closed it, which may be after its end; `nil` if it was never open here.
    private static func closingMs(_ history: [VersionRow], _ records: Records) async throws
        -> Int64?
    {
        for (newer, older) in zip(history, history.dropFirst()) where !older.deleted {
            let json = try await records.open(older, for: .rule, isDecided: true).parsed()
            if RecordReader.openVisitStates.contains(json["status"]?.string ?? "") {
                return newer.lastUpdatedMs
            }
        }
        return nil
    }

    /// Whether a record names the visit.
    package func isNamed(by resource: JSONView) -> Bool {
        Lineage.visits(of: resource, type: resource.resourceType ?? "").contains { $0.id == id }
    }

    /// The visit's records of a type that the reader may see, unopened, the newest first.
    ///
    /// - Parameters:
    ///   - dated: the search parameter by which a stay's records are also found.
    ///   - other: what else makes a record the visit's.
    package func find(
        _ type: String, _ clauses: [IndexClause] = [], dated: String? = nil,
        or other: [IndexClause] = []
    ) throws -> [FoundRecord] {
        let visit = ReferenceMatch(type: "Encounter", id: id)
        var links = other + [IndexClause.reference(parameter: "encounter", anyOf: [visit])]
        if let dated, isStay { links.append(.date(parameter: dated, anyOf: [period])) }
        let all: [IndexClause] = [.subject(anyOf: subjects), .anyOf(links)]
        return try reader.find(type, all + clauses, limit: .max)
            .sorted { $0.data.dataMs < $1.data.dataMs }.reversed()
    }

    /// Whether this member's policy keeps a medicine of a stay from the reader. What the patient's
    /// own rules hide does not count, so that it leaves no trace.
    package func hidesMedicines() throws -> Bool {
        guard isStay, !subjects.isEmpty, let wider = reader.beyondRestrictions else { return false }
        let since = DateMatch(.greaterOrEqual, lowMs: openedMs, highMs: openedMs)
        let own: [IndexClause] = [.subject(anyOf: subjects), CopyMark.absent]
        let current: [IndexClause] = [.status(["active", "on-hold"])]
        let ended: [IndexClause] = [
            .status(["stopped", "completed"]), .lastUpdated(anyOf: [since]),
        ]
        for type in MedicationList.types {
            let found = try [current, ended].flatMap { try wider.find(type, own + $0, limit: .max) }
            if try found.contains(where: { try !reader.mayRead($0) }) { return true }
        }
        return false
    }

    /// Opens and audits records. It fails if one cannot be read, since the rest would pass for all.
    package func open(_ found: [FoundRecord]) async throws -> [StoredVersion] {
        let rows = try found.filter { try reader.authorize(.opening, $0) }.map(\.row)
        let (versions, unread) = try await reader.readable(rows)
        guard unread == 0 else {
            throw NodeError(
                .unavailable, "some records cannot be read at the moment",
                hint: "try again; if it persists, ask the node's operator to check the storage")
        }
        return versions
    }
}

package import LedgerCore
package import RecordStore
import SearchIndex

/// A MedicationStatement that reports another member's medicine as stopped.
package enum StopReport {
    /// The system of its identifier, whose value is the medicine's id on the ledger.
    package static let system = Lineage.stopSystem

    /// The reports about some medicines, whoever may read them.
    package static func all(about medicines: [Identifier], in records: Records) throws
        -> [FoundRecord]
    {
        let size = IndexLimits.alternativesMax / 2
        return try stride(from: 0, to: medicines.count, by: size).flatMap { first in
            let keys = medicines[first...].prefix(size).map {
                TokenMatch.exact(system: system, code: "\($0)")
            }
            return try find([.token(parameter: "identifier", anyOf: keys)], records)
        }
    }

    /// The reports since a time whose medicine is here.
    package static func all(sinceMs: Int64, in records: Records) throws
        -> [(report: FoundRecord, medicine: FoundRecord)]
    {
        let marked = IndexClause.token(parameter: "identifier", anyOf: [.system(system)])
        return try find([marked], records).filter { $0.row.lastUpdatedMs >= sinceMs }
            .compactMap { report in
                for entry in try records.index.ask({ try $0.entries(report.row.record) }) {
                    guard case .token(system, let code) = entry.value,
                        let record = Identifier(hex: code),
                        let medicine = try records.index.found(record: record),
                        ["MedicationRequest", "MedicationStatement"].contains(medicine.row.type),
                        !medicine.row.deleted
                    else { continue }
                    return (report, medicine)
                }
                return nil
            }
    }

    private static func find(_ clauses: [IndexClause], _ records: Records) throws -> [FoundRecord] {
        let stopped = IndexClause.token(parameter: "status", anyOf: [.anySystem(code: "stopped")])
        return try records.index.rows(
            IndexQuery(type: "MedicationStatement", clauses: clauses + [stopped], limit: .max),
            in: .whole)
    }
}

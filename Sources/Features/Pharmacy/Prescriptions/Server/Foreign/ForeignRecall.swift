package import CairnKit

/// Marks a MedicationDispense whose pack a bridged network has recalled.
package enum ForeignRecall {
    /// The system of an identifier, whose value is the lot's token there.
    static let system = "urn:cairn:recalled-lot"

    /// Whether a MedicationDispense has the mark.
    package static func marks(_ dispense: JSONView) -> Bool {
        dispense.items("identifier").contains { $0["system"]?.string == system }
    }

    /// A MedicationDispense with the mark.
    package static func marking(_ dispense: JSONView, lot: Identifier) -> JSONObject {
        let known = dispense.items("identifier").map { JSONObject(copying: $0) }
        return dispense.setting(["identifier": known + [.identifier(system, "\(lot)")]])
    }

    /// The dispenses with the mark that a reader is still told of.
    package static func current(_ clauses: [IndexClause], _ reader: RecordReader, nowMs: UInt64)
        throws -> [FoundRecord]
    {
        let void = RecordStatus.uncounted("MedicationDispense").map(TokenMatch.anySystem)
        let marked: [IndexClause] = [
            .token(parameter: "identifier", anyOf: [.system(system)]),
            .token(parameter: "status", anyOf: void, negated: true),
        ]
        let query = IndexQuery(type: DispenseRecord.type, clauses: marked + clauses, limit: .max)
        return try reader.records.index.rows(query, in: reader.scope)
            .filter { UInt64(clamping: $0.row.lastUpdatedMs) + shownMs >= nowMs }
    }

    /// How long a recall stays in inboxes and on home pages.
    package static let shownMs = Recalls.shownMs
}

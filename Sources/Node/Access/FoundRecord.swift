import LedgerCore
import Storage

/// The newest version of a record, with what decides who may know of it.
package struct FoundRecord: Sendable {
    let row: VersionRow
    let data: AccessedData
}

extension RecordIndex {
    /// A record by its type and FHIR id, also a deleted one.
    func found(type: String, fhirID: String) throws -> FoundRecord? {
        try ask { try $0.resource(type: type, fhirId: fhirID) }.map(found)
    }

    /// The same by its id on the ledger.
    func found(record: Identifier) throws -> FoundRecord? {
        try ask { try $0.resource(record: record) }.map(found)
    }

    /// All records of a patient, deleted ones too.
    func found(ofSubject subject: Identifier) throws -> [FoundRecord] {
        try ask { try $0.records(ofSubject: subject) }.map(found)
    }

    func found(_ row: IndexRow) throws -> FoundRecord {
        let data = AccessedData(
            record: row.record, type: row.type, subject: row.subject, bytes: row.access)
        guard let data else {
            throw NodeError(
                .damaged, "the query index does not say who may know of record \(row.record)",
                hint: "stop the node, remove index/\(Storage.Index.fileName) from its folder, and "
                    + "start it: it builds the index again")
        }
        return FoundRecord(row: self.row(row), data: data)
    }
}

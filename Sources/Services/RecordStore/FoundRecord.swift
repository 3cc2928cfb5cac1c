package import LedgerCore
import NodeSupport
package import SearchIndex

/// The newest version of a record, with its access data.
package struct FoundRecord: Sendable {
    package let row: VersionRow
    package let data: AccessedData
    /// In a report of an updated Patient, the index entries that the update replaced.
    package internal(set) var formerEntries: [SearchEntry]?

    package init(row: VersionRow, data: AccessedData) {
        self.row = row
        self.data = data
    }

    /// Whether it is about no patient, and so goes along with any record that refers to it.
    package var isSupporting: Bool { data.subject == nil && !row.isImportNote }
}

extension RecordIndex {
    /// A record by its type and FHIR id, also a deleted one.
    package func found(type: String, fhirID: String) throws -> FoundRecord? {
        try ask { try $0.resource(type: type, fhirId: fhirID) }.map(found)
    }

    /// A patient's own records that were written last, as `Index.lastWritten` gives them.
    package func lastWritten(about subject: Identifier, sinceMs: Int64, limit: Int) throws
        -> [FoundRecord]
    {
        guard reindexing.state.upgrade == nil else {
            // An earlier release made no entries for revisions.
            let all = try found(ofSubject: subject)
                .filter { $0.row.lastUpdatedMs >= sinceMs && $0.data.share == nil }
            return Array(all.sorted { $0.row.lastUpdatedMs > $1.row.lastUpdatedMs }.prefix(limit))
        }
        return try ask { index in
            try index.lastWritten(about: subject, sinceMs: sinceMs, limit: limit) {
                try found($0).data.share == nil
            }
        }.map(found)
    }

    /// A record by its ledger id, also a deleted one.
    package func found(record: Identifier) throws -> FoundRecord? {
        try ask { try $0.resource(record: record) }.map(found)
    }

    /// All records of a patient, deleted ones too.
    package func found(ofSubject subject: Identifier) throws -> [FoundRecord] {
        try ask { try $0.records(ofSubject: subject) }.map(found)
    }

    package func found(_ row: IndexRow) throws -> FoundRecord {
        let data = AccessedData(
            record: row.record, type: row.type, subject: row.subject, bytes: row.access)
        guard let data else {
            throw NodeError(
                .damaged, "the search index has no valid access data for record \(row.record)",
                hint: "stop the node, remove index/\(Index.fileName) from its data directory, and "
                    + "restart it to rebuild the index"
            )
        }
        return FoundRecord(row: self.row(row), data: data)
    }
}

import LedgerCore
import SQLite

extension Index {
    /// Records of this type are found by their record id, and by queries for the type. Nothing else
    /// gives or counts them: no listing of a subject, no history and no look-up by FHIR id.
    package static let unlistedType = "PrivateRecord"

    /// An SQL condition on `resources r` that leaves them out.
    func isListed(_ db: Database) throws -> String {
        try names.number(.type, Index.unlistedType, db).map { "r.type <> \($0)" } ?? "1"
    }

    /// The keys of a subject's other records, also of deleted ones.
    func listedRecords(of subject: Identifier, _ db: Database) throws -> KeyScan {
        let unlisted = try names.number(.type, Index.unlistedType, db)
        let all = PostingKey.subject(subject)
        return KeyScan(all) { key in
            var reader = KeyReader(key, after: all.bytes.count)
            return reader.name() != unlisted
        }
    }
}

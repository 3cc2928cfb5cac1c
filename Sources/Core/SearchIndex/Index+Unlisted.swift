import SQLite

extension Index {
    /// Records of this type are found by their record id, and by queries for the type. Nothing else
    /// gives or counts them: no listing of a subject, no history and no look-up by FHIR id.
    package static let unlistedType = "PrivateRecord"

    /// An SQL condition on `resources r` that leaves them out.
    func isListed(_ db: Database) throws -> String {
        try names.number(.type, Index.unlistedType, db).map { "r.type <> \($0)" } ?? "1"
    }
}

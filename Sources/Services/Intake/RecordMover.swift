package import AccessPolicy
package import RecordStore

/// Files records under another patient, as a correction by staff does.
package protocol RecordMover: Sendable {
    /// Moves them in one transaction, without the names and numbers of the former patient.
    func move(
        _ versions: [StoredVersion], from former: VersionRow, to patient: VersionRow,
        as reader: RecordReader) async throws
}

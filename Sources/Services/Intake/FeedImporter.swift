package import AccessPolicy
package import RecordStore

/// An importer of messages, whose key leaves out the time of sending.
package protocol FeedImporter: Importer {
    /// Another key for an input that repeats a stored one and yet is no resend; else `nil`.
    ///
    /// - Parameter first: the stored one's Provenance.
    func key(
        ofRepeat input: ImportInput, first: VersionRow, _ patient: VersionRow,
        _ reader: RecordReader
    ) async throws -> String?

    /// Records when a stored input was sent again.
    func noteResend(
        _ input: ImportInput, of first: FoundRecord, _ patient: VersionRow, _ reader: RecordReader)
        async throws

    /// Throws `Unmappable` if what was taken for a resend may have been meant to undo this input.
    func requireNoResend(
        after input: ImportInput, changing references: Set<String>, _ patient: VersionRow,
        _ reader: RecordReader) async throws

    /// Whatever looks like a code in an input that cannot be mapped, with its system's URI.
    func codings(in input: ImportInput) -> [(system: String, code: String)]
}

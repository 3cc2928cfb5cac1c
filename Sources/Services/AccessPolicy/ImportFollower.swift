package import Identity
package import LedgerCore
package import RecordStore

/// A service that keeps imported data with the right patient. It also runs in the background; these
/// calls are for operations that need it to be up to date.
package protocol ImportFollower: Sendable {
    /// Gives a record that was just moved files that do not name its former patient.
    func refile(_ record: Identifier, by caller: Caller) async throws
    /// Files the queued imports whose patient has become known, so that an erasure finds them.
    func fileQueue() async throws
    /// The queued imports of no patient that have at least two of a Patient's details.
    func unmatched(naming patient: Identifier) async throws -> [VersionRow]
}

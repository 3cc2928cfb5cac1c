package import Contracts
package import FHIR
package import FHIRSearch
package import Identity
package import LedgerCore
package import SearchIndex

/// Access control as the write path sees it: what the author of a write may learn about, refer to
/// and change among the records that exist.
///
/// The record store asks and never decides. Methods that look at a record also add an audit event.
package protocol WriteAuthorizer: Sendable {
    /// The part of the index that conditions and references may search.
    var scope: IndexScope { get }

    /// Whether a record that a write names must look absent to its author.
    func hides(_ row: VersionRow, for interaction: TokenScope.Interactions) throws -> Bool
    /// Whether the author may know of a record that the write refers to.
    func knows(_ found: FoundRecord) throws -> Bool

    /// Refuses a write outside the scopes of the caller's token.
    func requireScope(
        to interaction: TokenScope.Interactions, _ type: String, about patient: Identifier?
    ) throws
    /// Refuses a condition where the caller's token may not search: nothing would ever match.
    func requireSearchScope(_ type: String) throws
    /// Refuses to answer a condition with a record that is hidden from the author.
    func requireKnown(_ row: VersionRow) throws
    /// Refuses a resource that makes its author a patient or a guardian.
    func requireOthersWord(on write: PlannedWrite, _ resource: JSONView) throws
    /// Refuses a change to the record that makes its author a guardian.
    func requireOthersWord(toChange write: PlannedWrite) throws
    /// Refuses a link that would give existing records to an account or to another member.
    func requireLinks(of write: PlannedWrite, _ resource: JSONView) throws
    /// Refuses a resource that names a file which its author may not read.
    func requireFiles(namedIn resource: JSONView) throws
    /// Refuses to move a record with details of its former patient.
    func requireClean(_ move: PlannedMove) async throws
    /// Refuses an author whose access is suspended.
    func requireNotSuspended(_ author: Identifier) throws

    /// Notes a write that may put its author on a patient's treating team.
    func willStore(_ write: PlannedWrite, _ resource: JSONView) throws
    /// Audits those of the committed versions that did.
    func didStore(_ rows: [VersionRow])

    /// Checks versions that were just committed; gives the warnings by record.
    func check(written rows: [VersionRow]) async -> [Identifier: [WriteWarning]]

    /// Applies the rate limit on transactions of contracts other than `records`.
    func requireRoom(forQuestionOf caller: Caller) throws
    /// Applies the rate limit on transactions about keys and members.
    func requireRoom(for intent: Intent, _ stamps: [EStamp], by caller: Caller) throws

    /// Audits the records that a reference search found.
    func noteNamed(_ rows: [VersionRow]) throws
    /// Audits a lookup that found nothing, so that absent and hidden take equally long.
    func noteAbsence()
    /// Delays a response to the next multiple of the response time quantum.
    func waitForStep(since start: ContinuousClock.Instant) async

    /// Reads a resource for an entry of a bundle.
    func read(
        type: String, id: String, version: String?, to operation: AccessOperation
    ) async throws -> StoredVersion
    /// Reads a resource's history for an entry of a bundle.
    func history(
        type: String, id: String, count: Int, before: UInt32?, sinceMs: Int64?,
        currentMs: ClosedRange<Int64>
    ) async throws -> HistoryPage
    /// Reads the history of a type, or of all types, for an entry of a bundle.
    func history(type: String?, _ asked: HistoryQuery) async throws -> HistoryPage
    /// Searches for an entry of a bundle.
    func search(_ queries: [SearchQuery]) async throws -> SearchPage
    /// A copy for entries whose responses share one memory budget.
    func together() -> Self
}

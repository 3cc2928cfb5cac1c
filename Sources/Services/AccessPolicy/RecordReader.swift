package import AccessAudit
package import Contracts
import FHIR
import FHIRSearch
import Identity
package import LedgerCore
import NodeSupport
package import RecordStore
package import Vault

/// One caller's view of the records, which applies the access decision to every read and notes it
/// for the audit log.
///
/// In a `RouteHandler`, use the request's `reader`. The server stores its audit events before it
/// sends the response.
///
/// ```swift
/// let stored = try await reader.read(type: "Patient", id: "ada")
/// let name = try stored.parsed().displayName
/// ```
///
/// A refused record looks absent: it gets the same error and as many audit events, and is never
/// decrypted. Do not reveal the difference by looking it up in ``records``, which is unfiltered.
///
/// A reader captures the caller's roles and the member's policy when it is created, so use it for
/// one request only. Outside a request, get one from ``AccessControl``.
package struct RecordReader: Sendable {
    package internal(set) var request: AccessRequest
    package let records: Records
    package let access: AccessControl
    package let trail: AccessTrail
    package let caller: AccessCaller
    var environment: PolicyEnvironment
    /// `RuleTable.changes` from before anything was read.
    let moment: Int
    /// Whether no record at this node can be hidden from the caller.
    let seesAll: Bool
    /// Whether some of this member's own records may be hidden from some of its staff.
    let mayHide: Bool
    /// Whether records wait for an unknown patient, and are closed although all charts are open.
    var hidesUnknown = false
    /// Why copies are unavailable without a quorum lease; `nil` if readable, or there are none.
    let leaseError: NodeError?
    /// The same for sensitive copies, whose lease expires sooner.
    var sensitiveLeaseError: NodeError?
    /// Extra rules for this request only.
    package var granted: [AccessRule] = []
    /// Whether it serves the intake queue. Its items are `r` only because nothing has classified
    /// them yet, so a member that restricts `r` must not hide them from those who resolve them.
    package var isForQueue = false
    /// The resource types that reception or cash desk staff may handle despite the clinical reasons
    /// and sensitivity labels in them.
    var deskTypes: Set<String> = []
    /// Whether patients' demographics are readable without a treatment relationship, for
    /// registration.
    var registers = false
    /// Whether all patients' ordinary records are readable without one, for recall lists.
    var recalls = false
    /// Whether it serves the medication round, which needs an inpatient's sensitive prescriptions.
    var isForRound = false
    /// Whether a pharmacist reads all of this member's dispenses.
    var isForCounter = false
    /// Whether the caller is known to be named in the care of the one patient whom it is used for.
    var isNamedInCare = false
    /// The decision steps that apply to the caller.
    var steps = AccessStep.allCases
    /// Set if what is read goes to a `Receiver`.
    var egress: Egress?
    /// Whether objections to exports apply, because an application reads.
    var isApplication = false
    /// The response's memory budget; `nil` sets no bound.
    package var room: ResponseMemoryBudget?
    /// Cache of Medications; set if their names are to be inserted into prescriptions.
    private(set) var medicines: KnownMedicines?
    let linkCache = LinkCache()
    let joinings = PlannedJoinings()

    /// A copy for responses that share one memory budget.
    package func together() -> RecordReader {
        var reader = self
        reader.room = ResponseMemoryBudget(isShared: true, room?.make)
        return reader
    }

    /// A copy for pages shown to people, which inserts the names of medicines and organisms.
    package func forPeople() -> RecordReader {
        var reader = self
        reader.medicines = KnownMedicines()
        return reader
    }

    /// A copy that checks token scopes for these interactions.
    func doing(_ interactions: TokenScope.Interactions) -> RecordReader {
        var reader = self
        reader.request.interactions = interactions
        return reader
    }

    /// Whether a record of this type could be hidden from the caller by a role, a scope or the
    /// member's policy. Objections do not count, since they must leave no trace.
    package func mayLack(_ type: String) -> Bool {
        rolesHide(type) || withheldCopies != nil || request.caller.scope != nil
            || !request.unseen.isEmpty || isLimitedByPolicy || isLimitedByRole
    }

    // MARK: Collaborators

    var includes: IncludeResolver { IncludeResolver(reader: self) }
    var duplicates: DuplicateFilter { DuplicateFilter(index: records.index, access: access) }
    package var missing: MissingMemberFinder { MissingMemberFinder(reader: self) }
    package var lookup: RecordLookup { RecordLookup(reader: self) }

    /// The records about a Patient, given by its record id.
    package func compartment(_ patient: Identifier) -> CompartmentReader {
        CompartmentReader(reader: self, patient: patient)
    }

    // MARK: Reading

    /// The newest version of a resource, or another one.
    ///
    /// - Parameter operation: what it is opened for.
    /// - Throws: `NodeError`: `notFound`, `gone` if it was deleted or erased, `unavailable` for a
    ///   copy without a quorum lease.
    package func read(
        type: String, id: String, version: String? = nil, to operation: AccessOperation = .read
    ) async throws -> StoredVersion {

        if !request.own.isEmpty, Self.supportingTypes.contains(type) { try await findSupporting() }
        let found = try doing(.read).require(operation, type: type, id: id)
        guard let version else {
            guard !found.row.deleted else { throw NodeError(deleted: found.row) }
            return try await opened(found.row)
        }
        let row = try records.row(found.row, version: version)
        guard !row.deleted else {
            throw NodeError(.gone, "this version is a deletion and has no content")
        }
        let stored = try await opened(row)
        guard try isShown(stored, of: found, to: operation) else {
            throw NodeError.noVersion(of: type)
        }
        return stored
    }

    /// A record with more versions has a total only if one page holds them: each must be opened.
    private static let countedVersionsMax = 100

    /// Up to `count` versions of a resource, newest first, with numbers below `before` and written
    /// at or after `sinceMs`, that were the newest at some moment of `currentMs`. Hidden versions
    /// are not counted, and do not affect page boundaries.
    package func history(
        type: String, id: String, count: Int, before: UInt32?, sinceMs: Int64? = nil,
        currentMs: ClosedRange<Int64> = Int64.min...Int64.max
    ) async throws -> HistoryPage {

        if Self.supportingTypes.contains(type) { try await findSupporting() }
        let found: FoundRecord
        do {
            found = try doing(.read).require(.read, type: type, id: id)
        } catch let error as NodeError where error.code == .gone {
            return HistoryPage(erased: try records.state.erased(type, id))
        }
        let rows = try records.index.history(
            record: found.row.record, sinceMs: sinceMs, currentMs: currentMs)
        let countsAll = found.row.version <= Self.countedVersionsMax
        // Without a total, it is enough to know whether a version follows the page.
        let (visible, areDecided) = try await visibleVersions(
            countsAll ? rows : rows.filter { $0.version < before ?? .max }, of: found,
            stoppingAfter: countsAll ? .max : max(1, count))
        let page = try await records.history(
            of: visible, count: count, before: before, isDecided: true, room: room)
        let versions = try page.versions.filter { version in
            try version.stored.map { try isShown($0, of: found) } ?? true
        }
        let isWhole = before == nil && page.nextCursor == nil
        let total: Int? = isWhole ? versions.count : countsAll && areDecided ? visible.count : nil
        return HistoryPage(
            versions: try versions.map(redacted), total: total, nextCursor: page.nextCursor)
    }

    /// The versions that the caller may see, up to one more than `count`. Not audited.
    ///
    /// A version that does not open stays undecided, so that only its own page fails.
    private func visibleVersions(
        _ rows: [VersionRow], of found: FoundRecord, stoppingAfter count: Int
    ) async throws -> (rows: [VersionRow], areDecided: Bool) {
        await records.bring(rows.prefix(count).filter { !$0.deleted })
        let start = ContinuousClock.now
        var visible = [VersionRow]()
        var areDecided = true
        for row in rows where visible.count <= count {
            do {
                if !row.deleted {
                    let stored = try await records.open(
                        row, for: .rule, isDecided: true, room: room)
                    guard try isShown(stored, of: found, isAudited: false) else { continue }
                }
            } catch let error as NodeError where error.code == .gone || error.isOfOne(since: start)
            {
                areDecided = false
            }
            visible.append(row)
        }
        return (visible, areDecided)
    }

    /// Version and media type of a Binary, without its content; the newest where no version is
    /// named.
    package func file(id: String, version: String? = nil) async throws -> StoredFile {

        let found = try doing(.read).require(.read, type: "Binary", id: id)
        return try await records.file(found.row, version: version, isDecided: true)
    }

    /// A range of a file's bytes, in pieces.
    package func stream(_ file: StoredFile, range: Range<Int>) throws -> VersionStream {
        try records.stream(file, range: range)
    }

    /// The first bytes of a file's content.
    package func head(of file: StoredFile, bytes: Int) async throws -> [UInt8] {
        try await records.head(of: file, bytes: bytes)
    }

    /// Throws unless the caller may perform the operation, with the error for a missing record.
    package func require(_ operation: AccessOperation, _ row: VersionRow) throws {
        _ = try require(operation, type: row.type, id: row.fhirID)
    }

    /// Looks up a record, checks that the caller may perform the operation, and notes the outcome
    /// in the trail.
    func require(_ operation: AccessOperation, type: String, id: String) throws -> FoundRecord {
        guard let found = try records.index.found(type: type, fhirID: id) else {
            trail.add(AccessNote(.refusal, of: nil, nil))
            try requireScope(request.interactions, type)
            throw try absence(type, id)
        }
        guard try authorize(operation == .export ? .export : .opening, found, operation) else {
            try requireScope(request.interactions, type)
            let missing = try withholding(of: found.row) ?? absence(type, id)
            throw try awaitsLease(found, operation)
                ? leaseError ?? sensitiveLeaseError ?? missing : missing
        }
        return found
    }

    /// Whether a copy is refused only because the quorum lease has expired.
    private func awaitsLease(_ found: FoundRecord, _ operation: AccessOperation) throws -> Bool {
        guard sensitiveLeaseError != nil, found.data.share != nil else { return false }
        return try ignoringLease.judge(found, operation).decision.isPermitted
    }

    /// A copy that decides as if the quorum lease were valid, ignoring a temporary outage.
    package var ignoringLease: RecordReader {
        var reader = self
        reader.environment.isCurrent = true
        reader.sensitiveLeaseError = nil
        return reader
    }

    /// Opens a version that this reader returned.
    ///
    /// - Parameter inForce: shares just found to be in force.
    package func opened(_ row: VersionRow, inForce: Set<Digest> = []) async throws -> StoredVersion
    {
        if room?.isShared == true { _ = try await records.fitting([row], room) }
        let stored = try redacted(
            await records.open(row, for: .decided, isDecided: true, room: room, inForce: inForce))
        if medicines != nil, row.type == "Observation" { return try await namingParent(in: stored) }
        guard medicines != nil, let name = try await medicine(of: stored) else { return stored }
        var sidecar = stored.sidecar
        sidecar.edits = Medicine.naming(
            name, in: try JSONDocument(parsing: stored.content).root, sidecar.edits)
        return StoredVersion(row: stored.row, sidecar: sidecar, content: stored.content)
    }

    /// Whether the caller may see a decrypted version. An earlier version needs its own decision,
    /// because it may concern another patient or be more sensitive.
    func isShown(
        _ stored: StoredVersion, of found: FoundRecord, to operation: AccessOperation = .read,
        by interaction: TokenScope.Interactions = .read, isAudited: Bool = true
    ) throws -> Bool {
        if try records.showsErasedPatient(stored, of: found) { return false }
        if try hidesSupporting(stored, of: found) { return false }
        var data = found.data
        data.subject = stored.sidecar.patient ?? data.subject
        data.share = stored.sidecar.origin?.share ?? data.share
        data.sensitivity = data.sensitivity(of: stored.sidecar)
        if !seesAll, stored.row.version < found.row.version, let subject = data.subject {
            let rules = try access.rules.rules(of: subject, for: caller, since: moment)
            // It may have had another visit or author. A copy's rules are not in this table, so
            // copies are always checked.
            if data.share != nil || rules.contains(where: \.namesContexts) {
                let contexts = try records.contexts.ids(of: stored)
                if try contexts != records.contexts.ids(of: found.data) { data.contexts = contexts }
            }
            // It may also have another clinical date.
            if rules.contains(where: \.hasPeriod) {
                data.dataMs = try IndexedVersion.dataMs(of: stored)
            }
        }
        // It may state a diagnosis or have a note that was removed since, or have another author or
        // participant.
        if stored.row.version < found.row.version,
            isLimitedByRole || !request.unseen.isEmpty || JointRecord.parameters[data.type] != nil
        {
            data.entries =
                try RoleMark.entries(of: stored) + JointRecord.entries(of: stored)
            if stored.sidecar.form == .fhirJSON {
                data.entries? += UnclassifiedMark.entries(of: try stored.parsed())
            }
        }
        if !seesAll, let former = try records.moves.formerPatient(shownIn: stored) {
            var theirs = data
            theirs.subject = former
            guard try decide(theirs, operation).isPermitted else { return false }
        }
        guard found.row.type != "Binary", data != found.data else { return true }
        let version = FoundRecord(row: stored.row, data: data)
        let reader = doing(interaction)
        guard isAudited else { return try reader.judge(version, operation).decision.isPermitted }
        return try reader.authorize(operation == .export ? .export : .opening, version, operation)
    }
}

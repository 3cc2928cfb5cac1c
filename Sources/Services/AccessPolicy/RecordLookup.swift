import AccessAudit
import Contracts
package import LedgerCore
import NodeSupport
package import RecordStore
import Vault

/// Looks up records for purposes other than reading: sharing, erasure, locating and proofs.
///
/// This member's administrators and privacy officers may name any record, and get no content. For
/// everybody else a hidden record looks absent. Lookups are audited as listings.
package struct RecordLookup: Sendable {
    let reader: RecordReader
    /// `.duty` for a lookup under a legal duty.
    var step: AccessStep?
    var duty: Digest?
    private var records: Records { reader.records }
    private var caller: AccessCaller { reader.caller }

    /// A copy for an officer acting under a legal duty. The patient sees the lookup with the same
    /// delay as reads under that duty.
    ///
    /// - Parameter duty: `nil` before it is signed.
    package func demanded(by duty: Digest? = nil) -> Self {
        Self(reader: reader, step: .duty, duty: duty)
    }

    /// The record that a text names.
    ///
    /// - Parameters:
    ///   - text: `Type/id`, an id of that type, or a record's id.
    ///   - type: `nil` takes any.
    /// - Throws: `NodeError`: `notFound`; `gone` where it was erased.
    @discardableResult
    package func named(_ text: String, type: String? = nil) throws -> VersionRow {
        let row: VersionRow
        do { row = try records.row(named: text, type: type) } catch {
            reader.trail.add(AccessNote(.refusal, of: nil, nil))
            throw error
        }
        guard try known(row) else {
            let id = text.split(separator: "/").last.map(String.init) ?? text
            throw try records.state.missing(type ?? "record", id)
        }
        return row
    }

    /// Refuses a prepared share that the caller may no longer open, because a visit was entered in
    /// error or the patient objects.
    package func requireMayShare(_ intent: Intent) throws {
        guard intent.contract == Contracts.Name.sharing.rawValue,
            case .share(let share)? = try Wire.command(
                WireSharingCommand.self, from: intent.command
            ).command
        else { return }
        // Terms that name their signer belong to a consent or similar, not a share.
        guard let terms = try records.vault.keystore.shareTerms(share.terms),
            terms.speaker.isEmpty, let patient = Identifier(terms.patient)
        else {
            throw NodeError(
                .unprocessable, "the terms of this share are not stored on this node",
                hint: "prepare it on this node, and sign it within a day")
        }
        for record in [patient] + terms.records.compactMap({ Identifier($0) }) {
            guard let row = try records.index.current(record: record), try isThere(row) else {
                throw try records.state.missing("record", "\(record)")
            }
            if record == patient {
                try reader.access.requireMayShare(row, by: reader.request.caller)
            }
        }
    }

    /// The records that an erasure would destroy, by id, as far as the caller may know of them.
    ///
    /// - Parameter all: include files that other records also reference.
    package func erasureScope(
        _ target: ErasureTarget, all: Bool = false
    ) async throws -> [VersionRow] {
        switch target {
        case .record(let text): try named(text)
        case .subject(let text):
            try named(text, type: "Patient")
            for follower in reader.access.services.all((any ImportFollower).self) {
                try await follower.fileQueue()
            }
        }
        // Audit events can be counted, so hidden records must leave none.
        let known = { (row: VersionRow) in try isThere(row) && self.known(row) }
        let rows = try await records.erasure.scope(target, all: all)
        return try rows.filter { row in
            guard row.isPrivate, !isOfficer else { return try known(row) }
            // For other callers, the node erases private records separately.
            return isPatient(try records.index.subject(of: row.record))
        }
    }

    /// The same for a whole person, if an officer asks. It adds the Patients that were merged with
    /// this one, and what this member has filed under its copies of her Patients at other members.
    package func personalErasureScope(_ target: ErasureTarget) async throws -> [VersionRow] {
        var rows = Set(try await erasureScope(target))
        if isOfficer, case .subject(let text) = target {
            let patient = try records.row(named: text, type: "Patient")
            for other in try records.index.merged(with: patient) {
                rows.formUnion(try await erasureScope(.subject(other.row.fhirID)))
            }
            rows.formUnion(try await erasureScope(underCopiesOf: patient))
        }
        return rows.sorted { $0.record < $1.record }
    }

    /// This member's own records, such as results, that are filed under a copy of a Patient that
    /// is linked to this one.
    package func erasureScope(underCopiesOf patient: VersionRow) async throws -> [VersionRow] {
        var rows = [VersionRow]()
        for case let copy? in try reader.links(of: patient.record).filter(\.rank.isCopy).map(
            \.found)
        {
            // Without own records, the scope is the copy itself.
            rows += try await records.erasure.scope(.subject(copy.row.fhirID))
                .filter { try $0.record != copy.row.record && isThere($0) && known($0) }
        }
        return rows
    }

    private func isPatient(_ subject: Identifier?) -> Bool {
        !caller.roles.contains(.guardian) && subject.map(reader.request.own.contains) == true
    }

    /// Stores audit events for an erasure. This must succeed first, since afterwards the records'
    /// patients are unknown.
    package func noteErasure(of rows: [VersionRow]) async throws {
        for row in rows {
            let subject = try records.index.subject(of: row.record)
            reader.trail.add(AccessNote(.erasure, of: subject, nil), record: row.record)
        }
        try await reader.trail.settle(reader.request)
    }

    /// Whether a record is visible to the caller; not audited.
    private func isThere(_ row: VersionRow) throws -> Bool {
        guard !isOfficer, !reader.seesAll, let found = try records.index.found(record: row.record)
        else { return true }
        return try reader.mayRead(found)
    }

    /// How many records there are about a patient.
    package func count(ofPatient patient: VersionRow) throws -> Int {
        guard let subject = try records.index.subject(of: patient.record) else { return 0 }
        if isOfficer || reader.seesAll { return try records.index.count(ofSubject: subject) }
        return try records.index.found(ofSubject: subject).count(where: reader.mayRead)
    }

    /// Whether the caller may know of a record by its type and id.
    package func knows(_ reference: String) throws -> Bool {
        let parts = reference.split(separator: "/").map(String.init)
        guard parts.count == 2,
            let found = try records.index.found(type: parts[0], fhirID: parts[1])
        else { return isOfficer || reader.seesAll }
        return try known(found)
    }

    /// Whether the caller may name a care team in a consent. A team for a single patient is part of
    /// that patient's records.
    package func mayName(team: FoundRecord) throws -> Bool {
        try isOfficer || team.data.subject == nil || reader.knows(team)
    }

    /// The record behind a type and an id, where it may be proved.
    package func record(type: String, id: String) throws -> Identifier {
        guard let found = try records.index.found(type: type, fhirID: id) else {
            reader.noteAbsence()
            throw try records.state.missing(type, id)
        }
        guard try isAuditor || reader.mayRead(found) else {
            _ = try reader.authorize(.listing, found)
            throw try records.state.missing(type, id)
        }
        return found.row.record
    }

    /// Refuses a proof of a hidden record as if it did not exist. Auditors may prove any record
    /// without its content, since that shows only ledger data.
    ///
    /// - Parameter version: the version whose content is included, if not the newest.
    package func requireProvable(
        _ record: Identifier, isOpened: Bool, version: UInt32?
    ) async throws {
        guard isOpened || !isAuditor else { return }
        // The proof builder reports a missing record.
        guard let found = try records.index.found(record: record) else {
            return reader.noteAbsence()
        }
        guard try reader.authorize(isOpened ? .export : .listing, found, isOpened ? .export : .read)
        else {
            throw try records.state.missing("record", "\(record)")
        }
        guard isOpened else { return }
        // A proof with content reveals the whole resource, without redaction.
        guard !reader.isSupporting(found.row) else {
            throw try records.state.missing("record", "\(record)")
        }
        var row = found.row
        if let version, version != row.version {
            row = try await reader.read(
                type: row.type, id: row.fhirID, version: String(version), to: .export
            ).row
        }
        if let subject = found.data.subject, !row.deleted, row.type != "Binary",
            reader.request.unseen[subject] != nil || found.data.share != nil
        {
            let stored = try await records.open(row, for: .rule)
            guard try reader.abridged(stored).content == stored.content else {
                throw try records.state.missing("record", "\(record)")
            }
        }
        // The proof is built in memory. Its builder refuses missing or oversized content.
        let size = (try? records.vault.contentSize(row.locator)) ?? 0
        if size <= records.files.provenBytesMax { try await reader.room?.make?(size) }
    }

    private func known(_ row: VersionRow) throws -> Bool {
        try records.index.found(record: row.record).map(known) ?? true
    }

    private func known(_ found: FoundRecord) throws -> Bool {
        // Only officers may look up records under a legal duty.
        guard isOfficer else { return try step == nil && reader.authorize(.listing, found) }
        var note = AccessNote(.listing, of: found.data.subject, nil)
        note.step = step
        note.source = duty
        note.custodian = reader.access.custodian(of: found)
        reader.trail.add(note, record: found.row.record)
        return true
    }

    private var isOfficer: Bool {
        caller.member == reader.environment.member
            && (caller.roles.contains(.administrator) || caller.roles.contains(.privacyOfficer))
    }

    private var isAuditor: Bool {
        caller.member == reader.environment.member && caller.roles.contains(.auditor)
    }
}

import CairnKit

extension AccessControl {
    /// The records as the requester of an export sees them now, with the roles they hold now.
    ///
    /// - Throws: `NodeError.forbidden` where they have lost the right to read for its purpose.
    func exportReader(_ request: AccessRequest) throws -> RecordReader {
        let before = request.caller
        let person = try PeopleDirectory(state: state).person(before.person)
        let roles = person?.knownRoles ?? []
        guard person?.member == member, PurposeOfUse.own(of: roles).contains(request.purpose) else {
            throw NodeError(
                .forbidden, "your roles no longer allow reading records for this export's purpose")
        }
        if let hold = hold(on: before.person) { throw hold }
        if let refusal = try refusal(of: ExportReceivers.all) { throw refusal }
        var caller = Caller(
            person: before.person, member: member, roles: roles, tier: before.tier,
            key: before.key, evidence: before.evidence)
        caller.scope = before.scope
        var current = AccessRequest(
            caller, purpose: request.purpose, workstation: request.workstation)
        // A scope that only reads by id must not list records.
        current.interactions = .search
        return try reader(current, trail(), records)
    }

    /// The same without the token's scopes, for records that only lead to those that are exported.
    func unscopedReader(_ request: AccessRequest) throws -> RecordReader {
        var caller = request.caller
        caller.scope = nil
        return try exportReader(
            AccessRequest(caller, purpose: request.purpose, workstation: request.workstation))
    }
}

/// Guards the download of an export's file: consent may have changed since the export ran.
struct DownloadCheck {
    let reader: RecordReader

    init(_ reader: RecordReader) { self.reader = reader }

    /// Decides again on every record of a file, and audits their export.
    ///
    /// - Returns: the versions that the file consists of.
    /// - Throws: `NodeError.forbidden` unless all are still permitted.
    func auditDownload(of file: ExportFile, in job: ExportJob) async throws -> [VersionRow] {
        var rows: [VersionRow] = []
        for exported in try job.versions(in: file) {
            guard try await note(exported, isDeletion: file.section == .deleted),
                let row = try reader.records.index.version(
                    record: exported.record, exported.version)
            else {
                // Nothing leaves, so the notes made so far are dropped.
                let refusal = reader.access.trail()
                refusal.add(AccessNote(.refusal, of: nil, nil))
                try await refusal.settle(reader.request)
                throw NodeError(
                    .forbidden, "you may no longer export every resource in this file",
                    hint: "start a new export")
            }
            rows.append(row)
        }
        try await reader.trail.settle(reader.request)
        return rows
    }

    private func note(_ exported: ExportedVersion, isDeletion: Bool) async throws -> Bool {
        guard let found = try reader.records.index.found(record: exported.record),
            try reader.mayRead(found),
            try reader.mayExport(found), try reader.authorize(.export, found, .export)
        else { return false }
        guard found.row.version != exported.version, !isDeletion else { return true }
        // The exported version may be more sensitive than the newest, or about another patient.
        do {
            for operation in [AccessOperation.read, .export] {
                _ = try await reader.read(
                    type: found.row.type, id: found.row.fhirID, version: String(exported.version),
                    to: operation)
            }
            return true
        } catch let error as NodeError where [.notFound, .gone].contains(error.code) {
            return false
        }
    }
}

/// Puts bulk exports on the register of receivers, as one: whoever has a token fetches the files.
struct ExportReceivers: ReceiverSource {
    static let all = Receiver(
        .bulkExport, "Staff and applications", detail: "Files of the records that they ask for")

    func receivers() -> [Receiver] { [Self.all] }
}

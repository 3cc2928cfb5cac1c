import CairnKit

/// The case reports that an authority has received, for its officers. They are copies of private
/// records, which no search, export or study reaches.
final class CaseRegister: Sendable {
    /// One case, as the API gives it.
    struct Entry: Codable, Sendable {
        let id, member, memberName, statute, duty, record: String
        let version: UInt32
        /// `active`, `amended` or `retracted`; `unavailable` if the copy is missing or damaged.
        let status: String
        let receivedMs, updatedMs: UInt64
        /// A retracted case has a reason, and nothing of the patient.
        let report: CaseReport?
        let retraction: String?
    }

    struct Page: Codable, Sendable {
        let total: Int
        let reports: [Entry]
    }

    /// That a case was reported. It outlasts the report, so it has only ledger ids and times.
    struct Case: Codable, Sendable {
        let id, member, source, duty: String
        let version: UInt32
        /// The report's record and its share, which an unshared report lacks.
        let record, share: String?
        /// Whether it differs from an earlier report of the case.
        let isAmended: Bool
        let receivedMs: UInt64
        var updatedMs: UInt64
        /// The reporting member's reason, which counts once the report is gone.
        var retraction: String?
    }

    let access: AccessControl
    let duties: ReportingDuties
    let reports: PatientRecordStore<FiledReport>
    private let cases: FeatureStore<Case>
    private let cache = Mutex<(revision: UInt64, cases: [Identifier: Case])?>(nil)

    static let store = StoreDeclaration("case-register")
    static let pageSize = 100
    /// Several times what `CaseReport`'s limits allow.
    private static let reportBytesMax = 32_768

    init(_ context: NodeContext, _ duties: ReportingDuties) throws {
        access = context.access
        self.duties = duties
        reports = PatientRecordStore(context)
        cases = try FeatureStore(Self.store, context)
    }

    // MARK: Cases

    static func id(of source: String, from member: String) throws -> Identifier {
        try Identifier(hashing: "\(member)/\(source)")
    }

    func all() throws -> [Identifier: Case] {
        try cache.withLock { cache in
            let revision = cases.revision
            if let cache, cache.revision == revision { return cache.cases }
            let all = try cases.all()
            cache = (revision, all)
            return all
        }
    }

    /// Reads and replaces a case with no other change in between.
    func update(_ id: Identifier, _ change: (Case?) -> Case?) throws {
        try cache.withLock { cache in
            let isCurrent = cache?.revision == cases.revision
            guard let new = change(try cases.read(id)) else { return }
            try cases.write(new, as: id)
            guard isCurrent else { return }
            cache?.cases[id] = new
            cache?.revision = cases.revision
        }
    }

    private func newestFirst() throws -> [Case] {
        try all().values.sorted { ($0.receivedMs, $0.id) > ($1.receivedMs, $1.id) }
    }

    /// The record of a case's report, while it is here and shared.
    func record(of one: Case) throws -> FoundRecord? {
        let found = try one.record.flatMap { Identifier(hex: $0) }.flatMap {
            try access.records.index.found(record: $0)
        }
        guard let share = found?.data.share else { return found }
        return try access.state.share(share)?.isOver(atMs: access.clock()) == false ? found : nil
    }

    /// `nil` if the report or its source was erased.
    ///
    /// - Throws: `NodeError.damaged` also for what another member sent and is no report.
    func open(_ found: FoundRecord) async throws -> FiledReport? {
        do {
            guard try access.records.vault.contentSize(found.row.locator) <= Self.reportBytesMax
            else { throw NodeError(.damaged, "case report \(found.row.record) is too large") }
        } catch let error as VaultError {
            // An erasure destroys the record's keys a moment before it removes the row.
            if try access.state.erasure(of: found.row.record) != nil { return nil }
            throw VaultProblem.error(error)
        }
        return try await reports.open([found]).first?.value
    }

    // MARK: Reading

    func page(offset: Int, for reader: RecordReader) async throws -> Page {
        try await requireOfficer(reader)
        let all = try newestFirst()
        var shown: [Entry] = []
        for one in all.dropFirst(offset).prefix(Self.pageSize) {
            shown.append(try await entry(one))
        }
        try await audit(.listing, shown, reader)
        return Page(total: all.count, reports: shown)
    }

    func entry(_ id: String, for reader: RecordReader) async throws -> Entry {
        try await requireOfficer(reader)
        guard let one = try Identifier(hex: id).flatMap({ try all()[$0] }) else {
            throw NodeError(.notFound, "there is no case report with this id")
        }
        let entry = try await entry(one)
        try await audit(.opening, [entry], reader)
        return entry
    }

    private func requireOfficer(_ reader: RecordReader) async throws {
        try duties.requireOfficer(reader.request.caller)
        try reader.requireNotSuspended(reader.request.caller.person)
        try await reports.gate.pass()
    }

    private func entry(_ one: Case) async throws -> Entry {
        var filed: FiledReport?
        do {
            if let found = try record(of: one) { filed = try await open(found) }
        } catch let error as NodeError where error.code == .damaged {
            // It is listed as unavailable, and hides no other report.
            FailureLog.note("opening a case report", error)
        }
        let end = filed == nil ? try retraction(of: one) : nil
        let isAmended = one.isAmended || filed?.amendedMs != nil
        let duty = filed?.duty ?? one.duty
        return Entry(
            id: one.id, member: one.member,
            memberName: try Identifier(hex: one.member).map(duties.name) ?? one.member,
            statute: try Digest(hex: duty).flatMap { try access.state.basis($0) }?.opened.statute
                ?? "",
            duty: duty, record: one.source, version: filed?.version ?? one.version,
            status: end != nil
                ? "retracted" : filed == nil ? "unavailable" : isAmended ? "amended" : "active",
            receivedMs: one.receivedMs,
            updatedMs: max(one.updatedMs, end?.atMs ?? filed?.amendedMs ?? 0),
            report: filed?.report, retraction: end?.reason)
    }

    /// Why and when a report was removed; `nil` if it should be here.
    private func retraction(of one: Case) throws -> (reason: String, atMs: UInt64)? {
        func erased(_ record: String?) throws -> (reason: String, atMs: UInt64)? {
            try record.flatMap { Identifier(hex: $0) }.flatMap { try access.state.erasure(of: $0) }
                .flatMap { try access.state.erasure($0) }.map { ("erased", $0.decidedMs) }
        }
        if let erased = try erased(one.source) { return erased }
        if let reason = one.retraction { return (reason, one.updatedMs) }
        guard let id = one.share.flatMap({ Digest(hex: $0) }),
            let share = try access.state.share(id)
        else { return nil }
        guard share.isOver(atMs: access.clock()) else { return try erased(one.record) }
        return (share.endedBecause == "source-erased" ? "erased" : "withdrawn", share.endedMs)
    }

    /// Keeps an audit event for each report that is shown. Sharing forwards it to the reporting
    /// member, which finds the patient by the source.
    private func audit(_ kind: AccessNote.Kind, _ shown: [Entry], _ reader: RecordReader)
        async throws
    {
        var request = reader.request
        request.purpose = .pubhlth
        let trail = access.trail()
        for entry in shown where entry.report != nil {
            var note = AccessNote(kind, of: nil, nil)
            note.step = .duty
            note.source = Digest(hex: entry.duty)
            note.custodian = Identifier(hex: entry.member)
            note.records = [Identifier(hex: entry.record)].compactMap { $0 }
            trail.add(note)
        }
        try await trail.settle(request)
    }
}

extension CaseRegister: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) throws -> [Notice] {
        guard duties.isOfficer(reader.request.caller) else { return [] }
        return try newestFirst().prefix(Self.pageSize).map {
            Notice(kind: .caseReported, atMs: $0.receivedMs, about: $0.id)
        }
    }

    func address(of notice: Notice) -> String? {
        notice.kind == .caseReported ? "\(PublicHealthPages.cases)/\(notice.about)" : nil
    }
}

extension Notice.Kind {
    static let caseReported = Notice.Kind(
        "case-reported", headline: "A member reported a notifiable condition."
    ) { "a member reported a notifiable condition: cairn public-health case \($0)" }
}

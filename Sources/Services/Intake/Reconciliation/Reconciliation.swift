package import AccessPolicy
import Contracts
package import FHIR
package import LedgerCore
package import RecordStore
package import SearchIndex

/// The step between reading an input and storing it: the patient's records that the input is
/// about, changed in memory and then written as one transaction.
///
/// docs/guides/reconciliation.md has the rules.
package final class Reconciliation {
    package let reader: RecordReader
    /// The subject ids of the patient, and of the Patients that were merged into them.
    package let subjects: [Identifier]
    private var context: ImportContext?
    private var loaded: [String: ReconciledRecord] = [:]
    private var order: [ReconciledRecord] = []
    private var deleted = Set<String>()

    /// The first number for a new entry's `fullUrl`, above those that `ImportTransaction` uses.
    private static let firstName = 1_000_000

    package init(_ reader: RecordReader, subjects: [Identifier]) {
        self.reader = reader
        self.subjects = subjects
    }

    /// The step for one attempt at an input's entries.
    package convenience init(_ context: ImportContext, subjects: [Identifier]? = nil) throws {
        self.init(
            context.reader,
            subjects: try subjects ?? Self.subjects(of: context.existing, context.reader.records))
        self.context = context
    }

    /// The step for a write of the caller's own.
    package convenience init(_ reader: RecordReader, patient: VersionRow) throws {
        self.init(reader, subjects: try Self.subjects(of: patient, reader.records))
    }

    /// The step after an input's commit, which may add follow-ups. `commit` stores it.
    package convenience init(_ reader: RecordReader, patient: VersionRow, subjects: [Identifier])
        throws
    {
        let context = ImportContext(
            patient: patient.reference, existing: patient, original: "", reader: reader)
        try self.init(context, subjects: subjects)
    }

    /// Stores the changes, and the follow-ups under a title.
    package func commit(title: String) async throws {
        var transaction = try ImportTransaction([])
        for entry in try entries(namesUnchanged: false) { transaction.add(entry) }
        var outcome = ImportOutcome(status: .stored)
        let files = try await context?.addFollowUps(
            of: ImportInput([], source: title), title: title, to: &transaction, &outcome)
        guard !transaction.entries.isEmpty else { return }
        _ = try await reader.commit(transaction.entries, files: files ?? [:])
    }

    private static func subjects(of first: VersionRow?, _ records: Records) throws -> [Identifier] {
        var patients = [first].compactMap { $0 }
        var next = 0
        while next < patients.count {
            let patient = patients[next]
            next += 1
            let linked = try records.index.references("link", of: patient.record).map(\.id)
            guard !linked.isEmpty else { continue }
            let back = ReferenceMatch(type: "Patient", id: patient.fhirID)
            let clauses: [IndexClause] = [
                .fhirId(anyOf: linked), .reference(parameter: "link", anyOf: [back]),
                .not(ReplacedMark.absent), CopyMark.absent,
            ]
            let query = IndexQuery(type: "Patient", clauses: clauses, limit: linked.count)
            patients += try records.index.rows(query, in: .whole).map(\.row)
                .filter { !patients.contains($0) }
        }
        return try patients.compactMap { try records.index.subject(of: $0.record) }
    }

    /// Tells the sender what was left out or assumed.
    package func warn(_ text: String) { context?.warn(text) }

    /// Asks staff for what the input cannot do.
    package func followUp(_ topic: String, _ reason: String) { context?.followUp(topic, reason) }

    /// Takes a follow-up out of the queue, since the input answers it.
    package func closeFollowUp(_ topic: String) { context?.closeFollowUp(topic) }

    /// What an input of this time has overwritten only because it arrived later.
    package func ties(at time: SourceTime) -> [Tie] { order.compactMap { $0.tie(at: time) } }

    /// A Patient or a record of the patient, audited; `nil` if it is absent, deleted or hidden.
    package func record(_ reference: String) async throws -> ReconciledRecord? {
        if let known = loaded[reference] { return deleted.contains(reference) ? nil : known }
        guard case .relative(let type, let id, _) = ReferenceTarget(reference),
            let found = try reader.records.index.found(type: type, fhirID: id), !found.row.deleted,
            found.data.share == nil,
            type == "Patient" || found.data.subject.map(subjects.contains) ?? true,
            try reader.knows(found)
        else { return nil }
        return add(try ReconciledRecord(try await reader.read(type: type, id: id)))
    }

    /// The patient's stored records of a type that match, the oldest first.
    package func find(_ type: String, _ clauses: [IndexClause] = [], atMost limit: Int = .max)
        async throws -> [ReconciledRecord]
    {
        guard !subjects.isEmpty else { return [] }
        let query = IndexQuery(
            type: type, clauses: [.subject(anyOf: subjects)] + clauses, limit: limit)
        return try await records(
            try reader.records.index.rows(query, in: reader.scope).map(\.row.reference))
    }

    /// Those with one of these identifier values.
    package func find(_ type: String, identifiers: [String], atMost limit: Int = .max) async throws
        -> [ReconciledRecord]
    {
        guard !identifiers.isEmpty else { return [] }
        let values = identifiers.map { TokenMatch.anySystem(code: $0) }
        return try await find(type, [.token(parameter: "identifier", anyOf: values)], atMost: limit)
    }

    /// Looks up each reference with `record`, and omits those that are not found.
    package func records(_ references: [String]) async throws -> [ReconciledRecord] {
        var all: [ReconciledRecord] = []
        for reference in references { if let one = try await record(reference) { all.append(one) } }
        return all
    }

    /// An empty record. Without an id, it gets one when it is stored.
    package func create(_ type: String, id: String? = nil) -> ReconciledRecord {
        let name =
            id.map { "\(type)/\($0)" } ?? ImportTransaction.fullURL(Self.firstName + order.count)
        let content: JSONValue = ["resourceType": .string(type), "id": id.map(JSONValue.string)]
        return add(ReconciledRecord(type: type, reference: name, content: content))
    }

    /// Deletes a stored record that another has absorbed.
    package func delete(_ record: ReconciledRecord) { deleted.insert(record.reference) }

    private func add(_ record: ReconciledRecord) -> ReconciledRecord {
        loaded[record.reference] = record
        order.append(record)
        return record
    }

    /// Withdraws the sender's other records of a type. If the sender has already sent a newer list,
    /// the listed records are withdrawn by that one.
    ///
    /// - Parameters:
    ///   - listed: the records that the input has just stated or confirmed.
    ///   - isMember: whether one of the sender's records belongs to this kind of list.
    package func replaceList(
        of type: String, with listed: [ReconciledRecord], by source: Source,
        matching clauses: [IndexClause] = [],
        where isMember: (ReconciledRecord) throws -> Bool = { _ in true }
    ) async throws {
        guard !source.sender.isEmpty else { return }
        let own = listed.filter { $0.sender == source.sender }
        let others = try await find(type, clauses).filter { record in
            try record.sender == source.sender && !listed.contains { $0 === record }
                && isMember(record)
        }
        try await followUpHidden(type, clauses, listed, of: source.sender, where: isMember)
        let newest = source.time.latest((own + others).listedAt)
        for record in others { record.withdraw(.unlisted, at: source.time) }
        let isLate = source.time.isOlder(than: newest)
        // If no listed record is this sender's alone, store the list's time in the withdrawn ones.
        for record in own.isEmpty ? others : own {
            record[latest: "list"] = isLate ? source.time : newest
        }
        for record in own {
            if isLate { record.hasNewer = true } else { record[latest: "stated"] = newest }
        }
        if isLate { own.withdraw(.unlisted, statedBefore: newest) }
    }

    /// A sender cannot end what it may not read, so those who may are asked to.
    private func followUpHidden(
        _ type: String, _ clauses: [IndexClause], _ listed: [ReconciledRecord], of sender: String,
        where isMember: (ReconciledRecord) throws -> Bool
    ) async throws {
        guard let context, !subjects.isEmpty else { return }
        let query = IndexQuery(
            type: type, clauses: [.subject(anyOf: subjects), CopyMark.absent] + clauses, limit: .max
        )
        for found in try reader.records.index.rows(query, in: .whole)
        where loaded[found.row.reference] == nil {
            let record = try ReconciledRecord(
                try await reader.records.open(found.row, for: .rewrite))
            guard record.sender == sender, record.withdrawal == nil, try isMember(record) else {
                continue
            }
            // The topic includes the list's items, so each different list gets a new follow-up.
            let items = listed.compactMap { ($0.content["code"] ?? $0.content["payor"])?.sorted }
            context.followUp(
                "list \(type) \(sender) \(items.map { Filing.name($0.bytes) }.sorted())",
                "Compare the patient's \(type) list with that of \(sender)",
                about: found)
        }
    }

    /// The entries that store the changes.
    ///
    /// - Parameter namesUnchanged: whether to name what the input repeats, as an importer must.
    package func entries(namesUnchanged: Bool = true) throws -> [JSONObject] {
        let late = Set(order.filter(\.hasNewer).map(\.type)).sorted().joined(separator: ", ")
        if !late.isEmpty {
            warn("This is older than what is stored, and overwrote nothing newer: \(late)")
        }
        let nowMs = Int64(clamping: reader.records.clock())
        return order.compactMap { record in
            let name = record.reference
            let etag = record.row?.etag
            if deleted.contains(name) { return .entry("DELETE", name, ifMatch: etag) }
            let resource = record.written(nowMs: nowMs)
            guard record.isNamed ? resource != record.stored : record.isChanged else {
                return record.isNamed && namesUnchanged ? .unchanged(name) : nil
            }
            return resource["id"] == nil
                ? .entry("POST", record.type, resource: resource, fullURL: name)
                : .updating(name, with: resource, etag: etag)
        }
    }
}

extension [ReconciledRecord] {
    /// The time of the newest list that these records were in.
    package var listedAt: SourceTime? {
        reduce(nil) { newest, record in record[latest: "list"]?.latest(newest) ?? newest }
    }

    /// Withdraws the records that no input has stated since a time.
    package func withdraw(_ reason: Withdrawal, statedBefore time: SourceTime?) {
        for record in self where record.statedAt?.isOlder(than: time) == true {
            record.withdraw(reason, at: time)
        }
    }
}

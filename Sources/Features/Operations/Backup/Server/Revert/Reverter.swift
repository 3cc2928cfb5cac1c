import CairnKit

/// POST /api/v1/reverts: gives records their earlier content as new versions, written by the
/// caller.
struct Reverter: RouteHandler {
    private typealias Item = RevertReport.Item

    /// What happens to one record, and the entry of a transaction that does it.
    private struct Step {
        var item: Item
        var entry: JSONObject?
    }

    private static let pageSize = 500
    private static let batchSize = 50
    private static let undoneSystem = "urn:cairn:import"

    let context: RouteContext

    func run(_ request: RevertRequest) async throws -> RevertReport {
        try records.requireOnline()
        let selection = try await select(request)
        guard
            try caller.reviewsEmergencies
                || selection.transactions.allSatisfy({ try $0.author == caller.person })
        else {
            throw NodeError(
                .forbidden, "only an administrator or privacy officer may undo another's writes")
        }
        let own = Set(selection.transactions.map(\.id))
        let all = selection.records
        let selected = Set(all)
        let start = min(max(0, request.offset ?? 0), all.count)
        let page = all[start...].prefix(Self.pageSize)
        var steps = [Step]()
        for record in page {
            if let step = try await step(record, own, selected) { steps.append(step) }
        }
        if request.apply == true { try await apply(&steps) }
        let times = selection.transactions.map { Instant.format(Int64(clamping: $0.timeMs)) }
        return RevertReport(
            since: times.last, until: times.first, total: all.count, items: steps.map(\.item),
            next: page.endIndex < all.count ? page.endIndex : nil)
    }

    private func select(_ request: RevertRequest) async throws -> WriteSelection {
        func ms(_ text: String?, _ name: String) throws -> UInt64? {
            guard let text else { return nil }
            guard let ms = Instant.parse(text) else {
                throw NodeError(.badRequest, "\(name) must have the form 2026-01-31T08:00:00Z")
            }
            return UInt64(clamping: ms)
        }
        let sinceMs = try ms(request.since, "since")
        let untilMs = try ms(request.until, "until") ?? max(clock(), node.engine.head.tip.timeMs)
        guard sinceMs ?? 0 <= untilMs else {
            throw NodeError(.badRequest, "since must be in the past, and before until")
        }
        if let name = request.importName, request.person == nil {
            return try await WriteSelection(
                import: name, sinceMs: sinceMs, untilMs: untilMs, reader)
        }
        guard request.importName == nil, let name = request.person, let sinceMs else {
            throw NodeError(.badRequest, "give either import, or person and since")
        }
        guard let id = try name == "me" ? caller.person : Identifier(hex: name),
            try PeopleDirectory(state: records.state).person(id)?.member == node.identity.member
        else {
            throw NodeError(
                .notFound, "this member has no such person",
                hint: "`cairn person list` has their ids")
        }
        return try await WriteSelection(by: id, during: sinceMs...untilMs, records)
    }

    /// `nil` for a record that none of the transactions changed, or that is a feature's own.
    private func step(_ record: Identifier, _ own: Set<Digest>, _ selected: Set<Identifier>)
        async throws -> Step?
    {
        if try records.state.erasure(of: record) != nil {
            return Step(item: Item(record: "\(record)", action: .keep, reason: "it was erased"))
        }
        let versions = try records.index.places(of: record)
        guard let found = try records.index.found(record: record), !found.row.isPrivate,
            let newest = versions.firstIndex(where: { own.contains($0.place.transaction) })
        else { return nil }
        guard try reader.authorize(.listing, found) else {
            return Step(
                item: Item(record: "\(record)", action: .fail, reason: "you may not read it"))
        }
        let row = found.row
        func keep(_ reason: String) -> Step {
            Step(item: Item(record: row.reference, action: .keep, reason: reason))
        }
        if row.isImportNote {
            var step = keep("it is the history of the import")
            step.entry = try await markingUndone(row)
            return step
        }
        if row.type == "Binary" { return keep("files are not changed") }
        let before = versions[newest...].drop { own.contains($0.place.transaction) }
        let earlier = before.first.flatMap { $0.row.deleted ? nil : $0.row }
        let content = try await content(of: earlier)
        if try await content == self.content(of: row.deleted ? nil : row) {
            return Step(item: Item(record: row.reference, action: .unchanged))
        }
        guard newest == 0 else { return keep("it was changed later") }
        guard !before.isEmpty || versions.last?.row.version == 1 else {
            return keep("its earlier versions are lost")
        }
        guard let content, let earlier else {
            if try row.type == "Patient" && hasOtherRecords(found, besides: selected, own) {
                return keep("other records about this patient remain")
            }
            return Step(
                item: Item(record: row.reference, action: .delete),
                entry: .entry("DELETE", row.reference, ifMatch: row.etag))
        }
        let hasOlder = before.contains { own.contains($0.place.transaction) }
        return Step(
            item: Item(
                record: row.reference, action: .restore, version: earlier.version,
                reason: hasOlder
                    ? "somebody else wrote that version, after some of these writes" : nil),
            entry: .updating(row.reference, with: content, etag: row.deleted ? nil : row.etag))
    }

    /// Tags an import's Provenance, so that `Filing` does not take the same input for a repeat.
    private func markingUndone(_ note: VersionRow) async throws -> JSONObject? {
        guard note.type == "Provenance", !note.deleted else { return nil }
        let json = try await reader.read(type: note.type, id: note.fhirID).parsed()
        let tags = json["meta"]?.items("tag") ?? []
        guard !tags.contains(where: { $0["system"]?.string == Self.undoneSystem }) else {
            return nil
        }
        let all = tags.map { JSONObject(copying: $0) } + [.coding(Self.undoneSystem, "reverted")]
        let meta = json["meta"]?.setting(["tag": all])
        return .updating(note.reference, with: json.setting(["meta": meta]), etag: note.etag)
    }

    /// A version without what the server sets.
    private func content(of row: VersionRow?) async throws -> JSONValue? {
        guard let row else { return nil }
        let stored = try await reader.read(
            type: row.type, id: row.fhirID, version: "\(row.version)")
        let json = try stored.parsed()
        let meta = json["meta"].map {
            JSONObject(copying: $0, without: ["versionId", "lastUpdated"])
        }
        return JSONValue(
            copying: try json.setting(["meta": meta?.members.isEmpty == false ? meta : nil])
                .parsed()
        ).sorted
    }

    /// Whether a patient has records that this undo does not delete.
    private func hasOtherRecords(
        _ patient: FoundRecord, besides selected: Set<Identifier>, _ own: Set<Digest>
    ) throws -> Bool {
        guard let subject = patient.data.subject else { return false }
        return try records.index.records(ofSubject: subject).contains { row in
            guard !row.deleted, !row.isImportNote, row.type != "Binary" else { return false }
            return try !selected.contains(row.record)
                || !records.index.places(of: row.record).allSatisfy {
                    own.contains($0.place.transaction)
                }
        }
    }

    /// Writes in transactions. After a refusal, each of its records is tried alone.
    private func apply(_ steps: inout [Step]) async throws {
        let due = steps.indices.filter { steps[$0].entry != nil }
        for first in stride(from: 0, to: due.count, by: Self.batchSize) {
            let batch = due[first...].prefix(Self.batchSize)
            guard try await write(batch.compactMap { steps[$0].entry }) != nil else { continue }
            for place in batch {
                guard let refusal = try await write([steps[place].entry].compactMap(\.self)) else {
                    continue
                }
                steps[place].item.action = .fail
                steps[place].item.reason = refusal.message
            }
        }
    }

    /// - Returns: the refusal, unless the node is at fault.
    private func write(_ entries: [JSONObject]) async throws -> NodeError? {
        let request = try WriteRequest(caller: caller, base: call.serverBase, reader: reader)
        do {
            _ = try await services.withWriteRules {
                try await BundleProcessor(records, request).write(entries)
            }
            return nil
        } catch let error as NodeError
            where ![.unavailable, .busy, .storageFull, .halted].contains(error.code)
        {
            return error
        }
    }
}

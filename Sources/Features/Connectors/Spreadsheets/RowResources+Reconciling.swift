import CairnKit
import SpreadsheetsParser

/// Finds the stored result that a row completes, corrects or cancels.
extension RowResources {
    private static let ambiguous = Unmappable(
        "The row may or may not be about a stored result of the same test and date. Add a time or "
            + "an order number, or correct the record by hand.")

    /// The event of a record that holds when its last row arrived.
    private static let received = "received"

    /// What orders the rows that may replace each other, and have no time of issue.
    private var arrival: SourceTime? {
        issued == nil && entry.status != .final
            ? settings.receivedMs.map { SourceTime($0...$0) } : nil
    }

    private var source: Source {
        Source(
            sender: "register" + (settings.sender.map { " " + $0 } ?? ""), time: SourceTime(issued))
    }

    func entries(_ context: ImportContext, today: String) async throws -> [JSONObject] {
        let step = try Reconciliation(context)
        var older: [JSONObject] = []
        for members in observations(of: context.patient) {
            var new = JSONValue(copying: try JSONDocument(parsing: members.bytes).root)
            let candidates = try await candidates(for: new, step)
            if let sign = new["valueQuantity"]?["comparator"]?.string,
                candidates.contains(where: { sign + ($0.content.result ?? "") == new.result })
            {
                step.warn(
                    "a result with a sign such as < is also stored without it; if an earlier "
                        + "import lost the sign, mark that result as entered in error")
            }
            var found = try match(new, among: candidates)
            if found == nil { found = try await undatedCopy(of: new, step, today: today) }
            guard let known = found else {
                let created = step.create("Observation")
                try created.state(new, by: source, isWhole: true)
                if let arrival { created[latest: Self.received] = arrival }
                continue
            }
            let isOvertaken =
                known.content.status == entry.status
                && arrival?.isOlder(than: known[latest: Self.received]) == true
            guard known.content.status <= entry.status, !isOvertaken else {
                step.warn("some rows are older than the stored result, and changed nothing")
                // Its label counts all the same.
                if entry.isRestricted { known.assume(["meta": new["meta"]], at: source.time) }
                older.append(.unchanged(known.reference))
                continue
            }
            new["subject"] = nil
            if new.instantMs == nil, known.content["effectiveDateTime"] != nil {
                new["effectiveDateTime"] = nil
            }
            // A flag belongs to its value.
            if new["interpretation"] == nil, new.result != nil,
                new.result != known.content.result
                    || entry.flags != nil && entry.status == .corrected
            {
                new["interpretation"] = .null
            }
            // A further status is the newer one, whatever its time.
            let time =
                known.content.status < entry.status
                ? source.time.latest(known.statedAt) : source.time
            known.state(elements: new, by: Source(sender: source.sender, time: time))
            if let arrival { known[latest: Self.received] = arrival }
        }
        return try step.entries() + older
    }

    /// The sender's results of the same test and order, whose times do not differ.
    private func candidates(for new: JSONValue, _ step: Reconciliation) async throws
        -> [ReconciledRecord]
    {
        var clauses = new.codeClauses
        if let day = entry.date.flatMap(FHIRTime.range) {
            let match = DateMatch(
                .approximately, lowMs: day.lowMs, highMs: day.highMs, isWallClock: true)
            clauses.append(.date(parameter: "date", anyOf: [match]))
        } else if entry.status <= .final {
            clauses.append(.missing(parameter: "date", true))
        }
        if entry.status == .final, !hasNewColumns {
            clauses.append(
                .token(parameter: "status", anyOf: [.anySystem(code: "final")], negated: true))
        }
        var found: [ReconciledRecord] = []
        for record in try await step.find("Observation", clauses)
        where record.content.test == new.test {
            let old = record.content
            guard old.order == nil || new.order == nil || old.order == new.order,
                old.instantMs == nil || new.instantMs == nil || old.instantMs == new.instantMs,
                old.specimen == nil || new.specimen == nil || old.specimen == new.specimen,
                old.organism == nil || new.organism == nil || old.organism == new.organism,
                try await isOwn(record, step.reader.records)
            else { continue }
            found.append(record)
        }
        return found
    }

    /// The same result from a load that did not read its date column. Its original has the date.
    private func undatedCopy(of new: JSONValue, _ step: Reconciliation, today: String) async throws
        -> ReconciledRecord?
    {
        guard entry.date != nil else { return nil }
        let records = step.reader.records
        let clauses = new.codeClauses + [.missing(parameter: "date", true)]
        for record in try await step.find("Observation", clauses)
        where record.content.test == new.test && record.content.result == new.result
            && record.content["effectiveDateTime"] == nil
        {
            guard let row = record.row, try await isOwn(record, records) else { continue }
            let notes = try records.index.provenances("target", row).filter(\.row.isImportNote)
            for id in try notes.flatMap({ try records.index.files(namedBy: $0.row.record) })
            where try records.index.current(type: "Binary", fhirID: id)?.deleted == false {
                let original = try await step.reader.content(of: records.file(id: id))
                guard let register = try? Register(original, settings.reading),
                    let cells = register.rows.first,
                    let earlier = try? register.entry(cells, today: today)
                else { continue }
                if (earlier.date, earlier.time, earlier.order) == (
                    entry.date, entry.time, entry.order
                ) {
                    return record
                }
            }
        }
        return nil
    }

    /// Whether the row may have cells that an earlier load did not read, and so another key.
    private var hasNewColumns: Bool {
        entry.order != nil || entry.isRestricted || entry.flags != nil
            || entry.specimen != nil || entry.organism != nil
            || entry.results.first?.comparator != nil
            || entry.results.first?.range != nil || !settings.reading.columns.isEmpty
    }

    /// 0.5.0 noted no sender.
    private func isOwn(_ record: ReconciledRecord, _ records: Records) async throws -> Bool {
        guard record.sender == nil, let row = record.row else {
            return record.sender == source.sender
        }
        guard
            let note = try records.index.provenances("target", row).first(where: \.row.isImportNote)
        else { return false }
        return try await records.open(note.row, for: .rewrite).parsed()["activity"]?.code == "csv"
    }

    /// `nil` if the row is a result of its own.
    private func match(_ new: JSONValue, among candidates: [ReconciledRecord]) throws
        -> ReconciledRecord?
    {
        // A cancellation says nothing about a result that was issued after it.
        let candidates = candidates.filter { record in
            let old = record.content
            guard old.result != new.result, (old.status < .cancelled) != (new.status < .cancelled)
            else { return true }
            return new.status < .cancelled
                ? record.statedAt?.isOlder(than: source.time) != true
                : !source.time.isOlder(than: record.statedAt)
        }
        let related = candidates.filter { record in
            let old = record.content
            if old.status == .final, new.status == .final {
                let adds =
                    old.order == nil && new.order != nil
                    || entry.isRestricted && old["meta"]?["security"] == nil
                    || ["interpretation", "referenceRange", "specimen", "derivedFrom"].contains {
                        new[$0] != nil && old[$0] == nil
                    }
                    || old["valueQuantity"]?["unit"] == nil && new["valueQuantity"]?["unit"] != nil
                return adds && old.result == new.result
            }
            // A cancelled value says nothing about another, such as that of the repeated test.
            return max(old.status, new.status) < .cancelled || old.result == nil
                || new.result == nil
                || old.result == new.result
        }
        let equal = related.filter { $0.content.result == new.result }
        if let same = equal.first(where: { $0.content.status != new.status }) ?? equal.first {
            return same
        }
        guard let known = related.first else {
            // Its value may be a placeholder, such as 0 or the reason.
            guard new.status >= .cancelled,
                candidates.contains(where: {
                    $0.content.status <= .final && $0.content.hasSample(of: new)
                })
            else { return nil }
            throw Unmappable(
                "The row cancels a sample whose stored result has another value. Empty the row's "
                    + "value to cancel that result, or discard the row.")
        }
        let old = known.content
        let isSameSample = old.hasSample(of: new)
        if !isSameSample, related.allSatisfy({ max($0.content.status, new.status) == .preliminary })
        {
            return nil
        }
        // By the date alone, only a new value can be tied to the one that was to be replaced.
        let isReplacement =
            new.status < .cancelled
            && (old.status < new.status || old.status == .corrected && new.status == .corrected)
        guard related.count == 1, isSameSample || isReplacement && entry.date != nil else {
            throw Self.ambiguous
        }
        return known
    }
}

/// Of an Observation.
extension JSONValue {
    fileprivate var status: ResultStatus {
        self["status"]?.string.flatMap { $0 == "amended" ? .corrected : ResultStatus(rawValue: $0) }
            ?? .preliminary
    }

    fileprivate var test: String? {
        var name = self["code"]?["text"]?.string
        if let specimen = self["specimen"]?["display"]?.string {
            name = name?.replacing(" (\(specimen))", with: "")
        }
        return self["code"]?.firstCode ?? name.map(IndexText.fold)
    }

    fileprivate var specimen: String? { self["specimen"]?["display"]?.string.map(IndexText.fold) }

    fileprivate var organism: String? {
        self["derivedFrom"]?.items.first?["display"]?.string.map(IndexText.fold)
    }

    fileprivate var codeClauses: [IndexClause] {
        self["code"]?.firstCode.map { [.token(parameter: "code", anyOf: [.anySystem(code: $0)])] }
            ?? []
    }

    fileprivate var order: String? { self["identifier"]?.items.first?["value"]?.string }

    fileprivate var instantMs: Int64? {
        self["effectiveDateTime"]?.string.flatMap {
            $0.contains("T") ? FHIRTime.range($0)?.lowMs : nil
        }
    }

    /// Whether more than the date ties it to a candidate.
    fileprivate func hasSample(of other: JSONValue) -> Bool {
        order != nil && other.order != nil || instantMs != nil && other.instantMs != nil
    }

    /// The value, however many zeros it ends with.
    fileprivate var result: String? {
        guard case .number(let digits)? = self["valueQuantity"]?["value"] else {
            return self["valueString"]?.string
        }
        return "\(self["valueQuantity"]?["comparator"]?.string ?? "")\(Double(digits) ?? 0)"
    }
}

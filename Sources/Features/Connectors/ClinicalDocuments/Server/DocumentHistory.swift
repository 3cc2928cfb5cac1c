package import CairnKit
package import ClinicalDocumentsParser

/// Decides which entries a patient's documents still state, and has `Reconciliation` end the rest.
///
/// Documents share entries, so the decision is recomputed from all of them. It does not depend on
/// the order of arrival, and a resend completes it after an interruption. It is made with the
/// node's own rights, and includes documents that are hidden from the sender.
package struct DocumentHistory {
    private typealias Ending = (reason: Withdrawal, by: StoredDocument)

    /// The oldest first.
    private var documents: [StoredDocument] = []
    private var entries: [String: ReconciledRecord] = [:]
    /// For each document: its entries by `EntryIdentity.subject`, and the sender's newer ones.
    private var identities: [[String: [EntryIdentity]]] = []
    private var successors: [[Int]] = []
    private var replaced: [Int: Ending] = [:]
    /// The documents whose replacement was moved or retracted.
    private var restored: [String] = []

    /// Well within the limit of a transaction.
    private static let writesMax = 1_000
    /// The limit on rounds. Each round either writes or conflicts with another writer.
    private static let roundsMax = 32
    /// CDA allows one replaced document, and FHIR sets no limit.
    private static let parentsMax = 16

    /// Brings a patient's entries in line with their documents.
    ///
    /// - Parameters:
    ///   - patient: a FHIR id.
    ///   - document: the one that was just stored.
    ///   - moved: of a document that was moved or retracted, so that its changes are undone.
    ///   - restoring: the documents that the registry had superseded for it.
    /// - Throws: `Unmappable` for what a person must look at, after everything else is done.
    package static func reconcile(
        _ patient: String, after document: ClinicalDocument?, _ reader: RecordReader,
        moved: DocumentLineage? = nil, restoring: [String] = []
    ) async throws {
        guard let row = try reader.records.index.current(type: "Patient", fhirID: patient) else {
            return
        }
        for _ in 0..<roundsMax {
            let step = try Reconciliation(reader, patient: row)
            let history = try await DocumentHistory(
                step.subjects, reader.records, moved: moved, restoring: restoring)
            let isComplete = try await history.apply(in: step, isAfterMove: moved != nil)
            let writes = try step.entries(namesUnchanged: false)
            if writes.isEmpty {
                guard isComplete else { break }
                if let document, let doubt = try history.doubt(about: document, step) {
                    throw Unmappable("The document is stored, but needs review. \(doubt)")
                }
                return
            }
            do { _ = try await reader.commit(Array(writes.prefix(writesMax))) } catch let error
                as NodeError
                where [.conflict, .preconditionFailed].contains(error.code)
            { continue }
        }
        throw Unmappable("The document is stored, but not reconciled. A doctor can replay it.")
    }

    private init(
        _ subjects: [Identifier], _ records: Records, moved: DocumentLineage?, restoring: [String]
    )
        async throws
    {
        restored = restoring
        let query = IndexQuery(
            type: "DocumentReference", clauses: [.subject(anyOf: subjects)], limit: .max)
        for found in subjects.isEmpty ? [] : try records.index.rows(query, in: .whole)
        where found.data.share == nil {
            if let document = try await StoredDocument(found.row, records) {
                documents.append(document)
            }
        }
        documents.sort { $0.order < $1.order }
        for old in documents where moved?.replaces(old.lineage, isNewer: true) == true {
            let record = try ReconciledRecord(try await records.open(old.row, for: .rewrite))
            if record.withdrawal == .replaced { restored.append(record.reference) }
        }
        relateDocuments()
        let isSettled = replaced.isEmpty && successors.allSatisfy(\.isEmpty)
        for reference in Set(documents.flatMap(\.entries)) {
            guard case .relative(let type, let id, _) = ReferenceTarget(reference),
                type != "Patient",
                let found = try records.index.found(type: type, fhirID: id), !found.row.deleted,
                found.data.subject.map(subjects.contains) == true,
                !isSettled || found.row.version > 1
            else { continue }
            entries[reference] = try ReconciledRecord(
                try await records.open(found.row, for: .rewrite))
        }
        let known = entries.mapValues(EntryIdentity.init)
        identities = documents.map {
            Dictionary(grouping: $0.entries.compactMap { known[$0] }, by: \.subject)
        }
    }

    private mutating func relateDocuments() {
        let valid = documents.indices.filter { documents[$0].status != "entered-in-error" }
        for (place, old) in documents.enumerated() {
            if old.status == "entered-in-error" { replaced[place] = (.retracted, old) }
            let replacement = valid.first {
                let new = documents[$0].lineage
                return $0 != place && new.replaces(old.lineage, isNewer: $0 > place)
                    && new.hasSender(of: old.lineage) != false
            }
            let isSuperseded = old.status == "superseded" && !restored.contains(old.row.reference)
            guard replacement != nil || isSuperseded else { continue }
            restored.removeAll { $0 == old.row.reference }
            replaced[place] = (.replaced, documents[replacement ?? place])
        }
        successors = documents.indices.map { place in
            valid.filter {
                $0 > place && replaced[$0] == nil
                    && documents[$0].lineage.hasSender(of: documents[place].lineage) == true
            }
        }
    }

    /// Why one document's statement of an entry no longer holds.
    private func ending(of entry: ReconciledRecord, in place: Int) -> Ending? {
        if let ending = replaced[place] { return ending }
        let identity = EntryIdentity(entry)
        for next in successors[place] where !documents[next].entries.contains(entry.reference) {
            let lineage = documents[next].lineage
            let similar = identities[next][identity.subject] ?? []
            if similar.contains(where: { $0.hides(identity) }) { continue }
            if similar.contains(where: { $0.restates(identity) })
                || !similar.isEmpty && isRepeated(entry, of: place, in: next)
            {
                return (.replaced, documents[next])
            }
            if lineage.lists.contains(entry.type), documents[place].lists(entry),
                !documents[next].wasMoved
            {
                // An entry with a similar one in the newer list counts as replaced: marked as
                // ended, it would contradict that entry.
                return (similar.isEmpty || entry.isOver ? .unlisted : .replaced, documents[next])
            }
        }
        guard entry.type == "DeviceUseStatement",
            let device = entry.content["device"]?["reference"]?.string.flatMap({ entries[$0] }),
            device.type == "Device"
        else { return nil }
        return ending(of: device, in: place)
    }

    /// Whether a newer document has an entry under another id, as many senders make them anew.
    private func isRepeated(_ entry: ReconciledRecord, of place: Int, in next: Int) -> Bool {
        if entry.type == "DiagnosticReport" {
            let results = entry.content["result"]?.items.map {
                entries[$0["reference"]?.string ?? ""]
            }
            return results?.allSatisfy { result in
                result.map { $0.type == "Observation" && isRepeated($0, of: place, in: next) }
                    == true
            } == true
        }
        // One reading in the newer document does not repeat two equal readings in the older one.
        let identity = EntryIdentity(entry)
        let counts = [place, next].map {
            identities[$0][identity.subject]?.count { $0.repeats(identity) } ?? 0
        }
        return counts[1] >= max(counts[0], 1)
    }

    /// The results that this document and another of its sender disagree on, under different ids.
    private func disputed(by lineage: DocumentLineage) -> [ReconciledRecord] {
        let isOwn = documents.map {
            $0.lineage.date == lineage.date && $0.lineage.hasSender(of: lineage) == true
        }
        return documents.indices.flatMap { place in
            successors[place].filter { isOwn[$0] || isOwn[place] }.flatMap { next in
                documents[place].entries.subtracting(documents[next].entries).compactMap {
                    entries[$0]
                }
                .filter { entry in
                    guard entry.withdrawal == nil else { return false }
                    let old = EntryIdentity(entry)
                    let similar = identities[next][old.subject] ?? []
                    let known = identities[place][old.subject] ?? []
                    return similar.contains { new in
                        old.isRetracted
                            ? !new.isRetracted && new.repeats(old) && !new.restates(old)
                            : new.contradicts(old) && !known.contains(where: new.repeats)
                    }
                }
            }
        }
    }

    /// - Returns: whether the caller may change all that must change.
    private func apply(in step: Reconciliation, isAfterMove: Bool) async throws -> Bool {
        var changes: [(reference: String, ending: Ending?)] = replaced.compactMap { place, ending in
            // The registry manages the status of a document that was submitted to it.
            let document = documents[place]
            return document.status == "current"
                && document.row.fhirID.hasPrefix(Records.entryPrefix)
                ? (document.row.reference, ending) : nil
        }
        changes += restored.map { ($0, nil) }
        for (reference, entry) in entries {
            // Skip an entry that a feed has taken over, or whose status staff changed after it
            // ended.
            guard entry.statedAt == nil,
                entry.withdrawal != nil || entry[latest: "withdrawn"] == nil
            else { continue }
            let stating = documents.indices.filter { documents[$0].entries.contains(reference) }
            let decisive = stating.filter { replaced[$0] == nil }
            let isStated = decisive.reversed().contains { self.ending(of: entry, in: $0) == nil }
            let ending =
                isStated
                ? nil : (decisive.last ?? stating.last).flatMap { self.ending(of: entry, in: $0) }
            guard ending?.reason.applied(to: entry.content) ?? entry.content != entry.resource,
                ending != nil || entry.withdrawal != nil
            else { continue }
            // Erasing a correction does not make the earlier value right again.
            if isStated, entry.withdrawal == .replaced, !isAfterMove, replaced.isEmpty,
                stating.count == 1
            {
                continue
            }
            changes.append((reference, ending))
        }
        var isComplete = true
        for (reference, ending) in changes.sorted(by: { $0.reference < $1.reference }) {
            let record = try await step.record(reference)
            if record == nil { isComplete = false }
            record?.reinstate()
            if restored.contains(reference), record?.content["status"]?.string == "superseded" {
                record?.content["status"] = "current"
            }
            guard let record, let ending else { continue }
            record.withdraw(ending.reason, at: SourceTime(ending.by.lineage.date))
            // A document may be replaced because it should have been restricted.
            if ending.reason == .replaced, ending.by.isRestricted,
                let label = JSONObject.labels(["r"]).first?.jsonValue
            {
                let others = record.content["meta"]?["security"]?.items.filter { $0 != label } ?? []
                record.content["meta"]?["security"] = .array(others + [label])
            }
        }
        return isComplete
    }

    private func doubt(about document: ClinicalDocument, _ step: Reconciliation) throws -> String? {
        if let doubt = document.doubt { return doubt }
        let lineage = document.lineage
        let index = step.reader.records.index
        for (place, old) in documents.enumerated()
        where lineage.replaces(old.lineage, isNewer: false) {
            guard try index.found(record: old.row.record).map(step.reader.knows) == true else {
                continue
            }
            if replaced[place] == nil, lineage.hasSender(of: old.lineage) == false {
                return "It replaces another sender's document, whose entries were not withdrawn."
            }
            if document.hasUnreadEntries {
                return "It replaces a document, and not all of its own entries were mapped."
            }
        }
        for row in disputed(by: lineage).compactMap(\.row).sorted(by: { $0.fhirID < $1.fhirID })
        where try index.found(record: row.record).map(step.reader.knows) == true {
            return
                "Under another id, the sender states \(row.reference) with another value or status."
        }
        let parents = document.parents.prefix(Self.parentsMax).compactMap { parent -> TokenMatch? in
            guard let system = parent["system"]?.string, let value = parent["value"]?.string else {
                return nil
            }
            return .exact(system: system, code: value)
        }
        guard !parents.isEmpty else { return nil }
        let clauses: [IndexClause] = [
            .token(parameter: "identifier", anyOf: parents),
            .token(parameter: "status", anyOf: [.anySystem(code: "current")]),
        ]
        let query = IndexQuery(type: "DocumentReference", clauses: clauses, limit: Self.parentsMax)
        let isMisfiled = try index.rows(query, in: step.reader.scope).contains {
            try $0.data.share == nil && $0.data.subject.map(step.subjects.contains) == false
                && step.reader.knows($0)
        }
        return isMisfiled
            ? "The document that it replaces is in a different patient's record." : nil
    }
}

extension ReconciledRecord {
    /// Whether it is history, such as an earlier episode of a problem.
    fileprivate var isOver: Bool { Withdrawal.unlisted.applied(to: content) == content }
}

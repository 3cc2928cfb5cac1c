import FHIRSearch
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import SearchIndex

/// Compares the query index, row by row, with what the committed versions lead to.
struct IndexCheck {
    private let directory: String
    private let opened: Result<(copy: IndexCopy, state: ReindexState), any Error>

    init(_ directory: DataDirectory, _ identity: NodeIdentity) {
        self.directory = directory.index
        opened = Result {
            let copy = try Index.open(
                readOnlyCopy: directory.index, storageRootKey: identity.keys.storageRoot,
                earlierRootKeys: identity.keys.earlierStorageRoots, secrets: directory.indexKey)
            return (copy, try ReindexState(copy.index))
        }
    }

    /// The search parameters for which the index claims to be complete.
    var parameters: SearchParameters { (try? opened.get())?.state.indexedParameters ?? .standard }

    /// - Parameter erasing: records of which rows may be there or not.
    func run(
        _ versions: [Identifier: [CheckedVersion]], erasing: Set<Identifier>,
        _ report: inout VerificationReport
    ) {
        let (copy, state): (IndexCopy, ReindexState)
        do {
            (copy, state) = try opened.get()
        } catch IndexError.clear {
            report.warn("index", directory, IndexError.clear.description)
            return
        } catch {
            report.damage("index", directory, "cannot be opened: \(error)")
            return
        }
        defer { try? copy.close() }
        do {
            let problems = try copy.integrityCheck()
            for problem in problems { report.damage("index", directory, problem) }
            // Rows of a broken database say nothing more.
            guard problems.isEmpty else { return }
            guard let applied = try copy.index.appliedHeight else {
                try checkEmpty(copy, &report)
                return
            }
            checkHeight(applied, &report)
            let indexed = Set(state.indexed.map(\.entryName))
            var outdated = 0
            var missing = Set(
                versions.filter { $0.value.contains { $0.committed.height <= applied } }.keys)
            let orphans = try copy.index.forEachRecord { record in
                missing.remove(record.row.record)
                if erasing.contains(record.row.record) { return }
                let pending = record.versions.filter { $0.height == PendingWrites.height }
                let ahead = Set(pending.map(\.locator))
                let expected = versions[record.row.record]?
                    .compactMap { $0.indexed(through: applied, ahead: ahead) }
                    .sorted { $0.row.version < $1.row.version }
                let isMarked = record.entries.contains { $0.parameter == OutdatedMark.parameter }
                if isMarked { outdated += 1 }
                if let problem = IndexCheck.compare(
                    record, expected ?? [], isCurrent: state.upgrade == nil && !isMarked, indexed)
                {
                    report.damage("index", "record \(record.row.record)", problem)
                }
            }
            for record in missing.sorted() {
                report.damage("index", "record \(record)", "the record is missing from the index")
            }
            tell(state, outdated: outdated, &report)
            if orphans > 0 {
                report.damage("index", directory, "\(orphans) search rows belong to no resource")
            }
        } catch {
            report.damage("index", directory, "\(error)")
        }
    }

    /// Says which entries were not compared with the records.
    private func tell(_ state: ReindexState, outdated: Int, _ report: inout VerificationReport) {
        if state.upgrade != nil {
            report.warn(
                "index", directory,
                "an earlier Cairn version wrote the index, so its search rows were not compared; "
                    + "the node reindexes its records while it runs")
        } else if outdated > 0 || !state.jobs.isEmpty {
            report.warn(
                "index", directory,
                "the search rows of \(state.jobs.count) custom parameters and \(outdated) records "
                    + "were not compared; the node reindexes them while it runs")
        }
    }

    /// An index without an applied height must be empty.
    private func checkEmpty(_ copy: IndexCopy, _ report: inout VerificationReport) throws {
        var records = 0
        _ = try copy.index.forEachRecord { _ in records += 1 }
        if records == 0 {
            report.warn("index", directory, "the index is empty; the next start builds it")
        } else {
            report.damage("index", directory, "the index has records but no block height")
        }
    }

    /// The index follows the chain, whose blocks were counted from height 0, or from where the node
    /// began.
    private func checkHeight(_ applied: UInt64, _ report: inout VerificationReport) {
        let before = report.beginning.map { $0.stateHeight + 1 } ?? 0
        let heights = UInt64(report.blocks) + before
        if applied >= heights {
            report.damage(
                "index", directory,
                "the index is at height \(applied), but the chain has \(heights) blocks")
        } else if applied + 1 < heights {
            report.warn(
                "index", directory, "the index is behind the chain; the next start updates it")
        }
    }

    /// What is wrong with a record's rows; `nil` where nothing is.
    ///
    /// - Parameters:
    ///   - isCurrent: whether the search rows should match what this release extracts.
    ///   - indexed: entry names of the custom parameters that searches use.
    private static func compare(
        _ record: IndexedRecord, _ expected: [CheckedVersion], isCurrent: Bool,
        _ indexed: Set<String>
    ) -> String? {
        guard let first = expected.first, let newest = expected.last else {
            return "the record is in the index but not on the chain"
        }
        let row = newest.row
        // If another record already had its FHIR id, the record uses its first locator as its id.
        let names = [row.fhirID, "\(first.row.locator)"]
        guard record.row.type == row.type, names.contains(record.row.fhirId),
            record.row.version == UInt64(row.version), record.row.locator == row.locator,
            record.row.isDeleted == row.deleted, record.row.lastUpdatedMs == row.lastUpdatedMs,
            newest.isOverlooked || record.row.subject == newest.patient,
            newest.access.isStored(as: record.row.access, withTime: isCurrent),
            record.row.createdHeight == expected.first?.committed.height
        else { return "the index row differs from the newest version" }
        guard record.versions.count == expected.count else {
            return
                "the index has \(record.versions.count) versions, but \(expected.count) were "
                + "committed"
        }
        for (found, wanted) in zip(record.versions, expected) {
            guard found.version == UInt64(wanted.row.version), found.locator == wanted.row.locator,
                found.height == wanted.committed.height,
                found.transaction == wanted.committed.transaction,
                found.lastUpdatedMs == wanted.row.lastUpdatedMs, found.type == wanted.row.type,
                found.fhirId == record.row.fhirId, found.isDeleted == wanted.row.deleted
            else { return "the index row of version \(wanted.row.version) differs from the chain" }
        }
        let used = record.entries.filter { entry in
            !entry.parameter.hasPrefix(CustomParameter.entryPrefix)
                || indexed.contains(String(entry.parameter.prefix { $0 != ":" }))
        }
        // Some entries name the patient, whom only the index knows for an overlooked version.
        guard record.hasItsKeys, digest(used) == newest.entries || !isCurrent || newest.isOverlooked
        else { return "the search rows differ from the record's content" }
        return nil
    }

    /// Digest of search entries, whatever their order. Cairn 0.5.0 indexed no `RoleMark`.
    static func digest(_ entries: [SearchEntry]) -> Digest {
        let lines = entries.filter { !RoleMark.isMark($0) }.map { entry -> String in
            let value =
                switch entry.value {
                case .token(let system, let code): "t\(system ?? "\u{0}")\u{1}\(code)"
                case .string(let text): "s\(text)"
                case .date(let low, let high, let offsets):
                    "d\(low)\u{1}\(high)\u{1}\(offsets.low)\u{1}\(offsets.high)"
                case .text(let text): "x\(text)"
                case .group(let group): "g\(digest(group))"
                case .reference(let type, let id): "r\(type ?? "\u{0}")\u{1}\(id)"
                }
            return "\(entry.parameter)\u{1}\(value)"
        }
        return Digest.sha256(Array(Set(lines).sorted().joined(separator: "\u{2}").utf8))
    }
}

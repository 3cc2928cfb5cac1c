import CairnKit

/// Lists the files of one job. Blocking.
final class ExportRun {
    private let job: ExportJob
    private let access: AccessControl
    private let base: ServerBase?
    private var writers: [String: ExportWriter] = [:]
    private var written = 0
    /// The records outside the selection that references have reached, and those still to be
    /// processed.
    private var reached = Set<Identifier>()
    private var referenced: [FoundRecord] = []
    /// By type, how many records the requester may read but not export.
    private var withheld: [String: Int] = [:]
    /// By type, how many records could not be opened.
    private var unreadable: [String: Int] = [:]

    init(_ job: ExportJob, _ access: AccessControl) {
        self.job = job
        self.access = access
        base = ServerBase(job.base)
    }

    private var index: RecordIndex { access.records.index }
    private var request: ExportRequest { job.request }

    func run() async throws {
        try job.report(resources: 0)
        var issues = request.warnings.map { Issue(.notSupported, severity: .warning, $0) }
        if request.isAboutPatients,
            try await !access.records.unfiled.settle(within: ExportLimits.filingWait)
        {
            let text = "some records are still being filed under their patients, and may be missing"
            issues.append(Issue(.transient, severity: .warning, text))
        }
        let selection = try ExportSelection(request, access.exportReader(job.requester))
        try await writeResources(selection)
        if let sinceMs = request.sinceMs { try await writeDeletions(sinceMs, selection) }
        if request.isAboutPatients {
            issues += try await audited {
                $0.omissions(try await $0.missing.members(of: selection.linked))
            }
        }
        if selection.unknown > 0 {
            issues.append(
                Issue(.notFound, severity: .warning, "patients not found: \(selection.unknown)"))
        }
        try writeIssues(issues)
    }

    private func writeResources(_ selection: ExportSelection) async throws {
        if request.types.contains("Provenance") {
            referenced = try await selection.otherProvenances(
                access.unscopedReader(job.requester)
            ).filter(isDue)
            reached = Set(referenced.map(\.row.record))
        }
        for type in request.types {
            try await selection.forEachPage(of: type, sinceMs: request.sinceMs) { page in
                // A record about no patient can be both in a compartment and referenced, so list it
                // once.
                try await add(
                    page.filter { selection.covers($0) || reached.insert($0.row.record).inserted }
                ) { _ in true }
            }
        }
        // What an exported record needs comes with it, however old it is.
        try await addReferenced {
            request.types.contains($0.row.type) && !(selection.covers($0) && isDue($0))
        }
        if try mayLackReferenced(selection) {
            for type in FHIRDefinitions.shared.resourceTypes where !request.isWhole(type) {
                try await selection.forEachPage(of: type, sinceMs: nil) { page in
                    try await add(page.filter { !isDue($0) }) { _ in false }
                }
            }
            try await addReferenced { isDue($0) && !selection.covers($0) }
        }
        for type in writers.keys.sorted() { try writers[type]?.finishFile() }
    }

    /// Whether `_type` and `_since` select a record.
    private func isDue(_ found: FoundRecord) -> Bool {
        found.row.lastUpdatedMs > request.sinceMs ?? .min && request.types.contains(found.row.type)
    }

    /// Whether records that `_type` or `_since` leave out may refer to one that they select, such
    /// as a Practitioner who has changed. The index does not know most references.
    private func mayLackReferenced(_ selection: ExportSelection) throws -> Bool {
        guard request.isAboutPatients, request.namesTypes || request.sinceMs != nil else {
            return false
        }
        let reader = try access.exportReader(job.requester)
        return try request.types.contains { type in
            try selection.supporting(type).contains {
                try isDue($0) && !reached.contains($0.row.record) && reader.mayRead($0)
            }
        }
    }

    private func addReferenced(where isOutput: (FoundRecord) -> Bool) async throws {
        while !referenced.isEmpty {
            let page = Array(referenced.suffix(ExportLimits.pageRows))
            referenced.removeLast(page.count)
            try await add(page, where: isOutput)
        }
    }

    /// Opens the permitted records of a page, notes what they refer to, and lists some of them.
    private func add(_ page: [FoundRecord], where isOutput: (FoundRecord) -> Bool) async throws {
        let permitted = try await permitted(page, isOutput)
        await access.records.bring(permitted.map(\.row))
        let start = ContinuousClock.now
        var references = Set<String>()
        for found in permitted {
            let row = found.row
            if isOutput(found) { job.willOpen(row.record) }
            guard let stored = try await open(row, since: start) else { continue }
            let line = try ExportLines().line(of: stored)
            if request.isAboutPatients { references.formUnion(line.references) }
            guard isOutput(found) else { continue }
            try writers[row.type, default: ExportWriter(job, .output, type: row.type)]
                .append(
                    row, sizeBytes: line.bytes.count, urls: line.urls)
            written += 1
        }
        for text in references.sorted() {
            guard
                case .relative(let type, let id, _) = ReferenceTarget(base?.resource(text) ?? text),
                let found = try index.found(type: type, fhirID: id), found.isSupporting,
                !found.row.deleted, reached.insert(found.row.record).inserted
            else { continue }
            referenced.append(found)
        }
    }

    /// `nil` for a record that was erased meanwhile, or cannot be read.
    private func open(_ row: VersionRow, since start: ContinuousClock.Instant) async throws
        -> StoredVersion?
    {
        do {
            return try await access.records.open([row], for: .decided, isDecided: true).first
        } catch let error as NodeError where error.isOfOne(since: start) {
            unreadable[row.type, default: 0] += 1
            return nil
        }
    }

    /// Lists one transaction Bundle for each record that was deleted after a time.
    private func writeDeletions(_ sinceMs: Int64, _ selection: ExportSelection) async throws {
        var writer = ExportWriter(job, .deleted, type: "Bundle")
        for type in request.types {
            var position: Int64? = 0
            while let from = position {
                let page = try index.ask {
                    try $0.deleted(
                        type: type, afterMs: sinceMs, from: from, limit: ExportLimits.pageRows)
                }
                position = page.next
                let reader = try access.exportReader(job.requester)
                var wanted: [FoundRecord] = []
                for found in try page.rows.map(index.found).filter(reader.mayRead)
                where try await selection.covered(deleted: found) {
                    wanted.append(found)
                }
                for row in try await permitted(wanted, { _ in true }).map(\.row) {
                    job.willOpen(row.record)
                    guard try access.state.erasure(of: row.record) == nil else { continue }
                    try writer.append(row, sizeBytes: ExportLines.deletion(of: row).count)
                }
            }
        }
        try writer.finishFile()
    }

    /// Filters a page and decides on it. It is audited as a listing, because the manifest counts
    /// its records; each download is audited as an export.
    private func permitted(_ page: [FoundRecord], _ isOutput: (FoundRecord) -> Bool) async throws
        -> [FoundRecord]
    {
        guard !page.isEmpty else { return [] }
        let decided = try await audited { reader in
            try await matching(page.filter(reader.mayRead), reader)
                .filter { try reader.authorize(.listing, $0) }
                .map { found in
                    // Copies belong to a patient's combined record, but not to this member's own.
                    let isForeign = found.data.share != nil && !request.isAboutPatients
                    return (found: found, isPermitted: try !isForeign && reader.mayExport(found))
                }
        }
        for (found, isPermitted) in decided where !isPermitted && isOutput(found) {
            withheld[found.row.type, default: 0] += 1
        }
        return decided.filter(\.isPermitted).map(\.found)
    }

    /// Applies `_typeFilter`, which says nothing about deletions.
    private func matching(_ page: [FoundRecord], _ reader: RecordReader) async throws
        -> [FoundRecord]
    {
        var tested = Set<Identifier>()
        var matches = Set<Identifier>()
        for filter in request.filters {
            let rows = page.map(\.row).filter { $0.type == filter.type && !$0.deleted }
            guard !rows.isEmpty else { continue }
            tested.formUnion(rows.map(\.record))
            let search = try filter.search(index, base: base, among: rows)
            matches.formUnion(try await reader.list(matching: search).map(\.row.record))
        }
        return page.filter { matches.contains($0.row.record) || !tested.contains($0.row.record) }
    }

    /// Reads with the requester's current rights, and stores the audit events.
    private func audited<Result>(_ read: (RecordReader) async throws -> Result) async throws
        -> Result
    {
        while true {
            try job.report(resources: written)
            let reader = try access.exportReader(job.requester)
            do {
                let result = try await read(reader)
                try await reader.trail.settle(reader.request)
                return result
            } catch let error as NodeError where error.code == .busy {
                try await Task.sleep(for: ExportLimits.auditPause)
            }
        }
    }

    /// Reports what is missing. Records that the requester may not read leave no trace.
    private func writeIssues(_ issues: [Issue]) throws {
        var issues = issues
        for (type, count) in withheld.sorted(by: <) {
            issues.append(
                Issue(
                    .suppressed, severity: .warning,
                    "\(type) resources omitted because you may read but not export them: \(count)"))
        }
        for (type, count) in unreadable.sorted(by: <) {
            issues.append(
                Issue(
                    .exception,
                    "\(type) resources omitted because they are damaged or unreachable: \(count)"))
        }
        guard !issues.isEmpty else { return }
        let text = issues.map {
            String(decoding: OperationOutcome.json([$0]), as: UTF8.self) + "\n"
        }
        .joined()
        let file = ExportFile(
            section: .error, type: "OperationOutcome", lines: issues.count,
            sizeBytes: text.utf8.count, text: text)
        try job.add(file, of: [])
    }
}

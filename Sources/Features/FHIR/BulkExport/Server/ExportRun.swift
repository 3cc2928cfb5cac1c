import AccessAudit
import AccessPolicy
import FHIR
import FHIRAPI
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import SearchIndex

/// Writes the files of one job. Blocking.
///
/// It pages through the whole index and decides on each record outside the query, so that no time
/// budget can shorten the result.
struct ExportRun {
    private let job: ExportJob
    private let access: AccessControl
    private var written = 0
    /// By type, how many records the requester may read but not export.
    private var withheld: [String: Int] = [:]
    /// By type, how many records could not be opened.
    private var unreadable: [String: Int] = [:]

    init(_ job: ExportJob, _ access: AccessControl) {
        self.job = job
        self.access = access
    }

    private var index: RecordIndex { access.records.index }

    mutating func run() async throws {
        try job.report(resources: 0)
        let subjects = try subjects()
        for type in job.request.types { try await writeResources(of: type, about: subjects) }
        if let sinceMs = job.request.sinceMs { try await writeDeletions(sinceMs, about: subjects) }
        try writeIssues()
    }

    /// The patients to whom the export is limited; `nil` for all.
    private func subjects() throws -> Set<Identifier>? {
        if let ids = job.request.patients {
            return Set(
                try ids.compactMap { try index.found(type: "Patient", fhirID: $0)?.data.subject })
        }
        // As in a search that names nobody, patients and guardians get their own records.
        let reader = try access.exportReader(job.requester)
        let isPrivate = reader.request.caller.roles.allSatisfy { $0 == .patient || $0 == .guardian }
        return isPrivate ? reader.request.own : nil
    }

    private mutating func writeResources(of type: String, about subjects: Set<Identifier>?)
        async throws
    {
        var writer = ExportWriter(job, .output, type: type)
        for var query in queries(of: type, about: subjects) {
            repeat {
                let page = try index.ask { try $0.find(query) }
                query.cursor = page.next
                let rows = try await permitted(page.rows)
                await access.records.bring(rows)
                let start = ContinuousClock.now
                for row in rows {
                    guard let stored = try await open(row, since: start) else { continue }
                    try writer.append(try ResourceResponse.json(stored), of: row)
                    written += 1
                }
            } while query.cursor != nil
        }
        try writer.finishFile()
    }

    private func queries(of type: String, about subjects: Set<Identifier>?) -> [IndexQuery] {
        var query = IndexQuery(type: type, limit: ExportLimits.pageRows)
        if let ms = job.request.sinceMs {
            query.clauses = [.lastUpdated(anyOf: [DateMatch(.greater, lowMs: ms, highMs: ms)])]
        }
        guard let sorted = subjects?.sorted(), !job.request.isSupporting(type) else {
            return [query]
        }
        return stride(from: 0, to: sorted.count, by: ExportLimits.querySubjectsMax).map { first in
            var part = query
            part.clauses.append(
                .subject(anyOf: Array(sorted[first...].prefix(ExportLimits.querySubjectsMax))))
            return part
        }
    }

    /// `nil` for a record that was erased meanwhile, or cannot be read.
    private mutating func open(_ row: VersionRow, since start: ContinuousClock.Instant)
        async throws -> StoredVersion?
    {
        job.willOpen(row.record)
        do {
            return try await access.records.open([row], isDecided: true).first
        } catch let error as NodeError where error.isOfOne(since: start) {
            unreadable[row.type, default: 0] += 1
            return nil
        }
    }

    /// Writes one transaction Bundle for each record that was deleted after a time.
    private mutating func writeDeletions(_ sinceMs: Int64, about subjects: Set<Identifier>?)
        async throws
    {
        var writer = ExportWriter(job, .deleted, type: "Bundle")
        for type in job.request.types {
            var position: Int64? = 0
            while let from = position {
                let page = try index.ask {
                    try $0.deleted(
                        type: type, afterMs: sinceMs, from: from, limit: ExportLimits.pageRows)
                }
                position = page.next
                let wanted = page.rows.filter { row in
                    guard let subjects, !job.request.isSupporting(type) else { return true }
                    return row.subject.map(subjects.contains) ?? false
                }
                for row in try await permitted(wanted) {
                    job.willOpen(row.record)
                    guard try access.state.erasure(of: row.record) == nil else { continue }
                    try writer.append(ExportRun.deletion(of: row), of: row)
                }
            }
        }
        try writer.finishFile()
    }

    private static func deletion(of row: VersionRow) -> [UInt8] {
        JSONObject.transaction([.entry("DELETE", row.reference)]).bytes
    }

    /// Decides on a page with the requester's current rights. It is audited as a listing, because
    /// the manifest counts its records; each download is audited as an export.
    private mutating func permitted(_ page: [IndexRow]) async throws -> [VersionRow] {
        let candidates = try page.filter {
            !job.request.isAboutPatients || $0.subject != nil || job.request.isSupporting($0.type)
        }.map { try index.found($0) }
        while true {
            try job.report(resources: written)
            let reader = try access.exportReader(job.requester)
            let readable = try candidates.filter {
                try reader.mayRead($0) && reader.note(.listing, $0)
            }
            do {
                try await reader.trail.settle(reader.request)
            } catch let error as NodeError where error.code == .busy {
                try await Task.sleep(for: ExportLimits.auditPause)
                continue
            }
            return try readable.filter { found in
                if try reader.mayExport(found) { return true }
                withheld[found.row.type, default: 0] += 1
                return false
            }.map(\.row)
        }
    }

    /// Reports what is missing. Records that the requester may not read leave no trace.
    private func writeIssues() throws {
        var issues = job.request.warnings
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
        var writer = ExportWriter(job, .error, type: "OperationOutcome")
        for issue in issues { try writer.append(OperationOutcome.json([issue]), of: nil) }
        try writer.finishFile()
    }
}

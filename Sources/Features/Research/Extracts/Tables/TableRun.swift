import CairnKit
import Views

/// The views of one extract, which run on de-identified resources within common limits.
final class TableRun: Sendable {
    /// Of all tables together, which are held in memory.
    private static let bytesMax = 128 << 20
    /// A client waits 90 seconds for an answer.
    private static let secondsMax = 80

    let tables: [ExtractRequest.Table]
    private let format: TableFormat
    private let nowMs: Int64
    private let deadline = ContinuousClock.now + .seconds(secondsMax)
    private let written = Atomic(0)

    init(_ tables: [ExtractRequest.Table], _ format: TableFormat, nowMs: Int64) {
        self.tables = tables
        self.format = format
        self.nowMs = nowMs
    }

    func checkLimits() throws {
        try Task.checkCancellation()
        let isLate = ContinuousClock.now >= deadline
        guard isLate || written.load(ordering: .relaxed) > Self.bytesMax else { return }
        throw NodeError(
            .unprocessable,
            "the extract exceeds "
                + (isLate ? "\(Self.secondsMax) seconds" : "\(Self.bytesMax >> 20) MiB"),
            hint: "ask for fewer views at a time, or select rows with `where`")
    }

    /// Each table's rows for some lines of NDJSON.
    func rows(of lines: [UInt8]) throws -> [(bytes: [UInt8], rows: Int)] {
        let resources = try lines.split(separator: 0x0a).map { line in
            guard let document = try? JSONDocument(parsing: Array(line)) else {
                throw NodeError(.unavailable, "a member's answer is not valid JSON")
            }
            return document.root
        }
        var options = FHIRPathOptions(nowMs: nowMs)
        options.allowsRegularExpressions = false
        return try tables.map { table in
            var writer = TableWriter(columns: table.view.columns, format: format, hasHeader: false)
            for resource in resources {
                let before = writer.pendingBytes
                do {
                    for row in try table.view.rows(of: resource, options: options) {
                        try writer.append(row)
                    }
                } catch {
                    throw NodeError(.unprocessable, "the view \(table.name) fails: \(error)")
                }
                written.add(writer.pendingBytes - before, ordering: .relaxed)
                try checkLimits()
            }
            return (writer.finish(), writer.rowCount)
        }
    }

    /// Joins the members' rows of one table.
    func file(_ place: Int, parts: [(bytes: [UInt8], rows: Int)])
        -> (entry: Manifest.File, bytes: [UInt8])
    {
        let view = tables[place].view
        var header = TableWriter(columns: view.columns, format: format)
        let bytes = parts.reduce(into: header.finish()) { $0 += $1.bytes }
        let entry = Manifest.File(
            name: "\(tables[place].name).\(format.rawValue)", resource: view.resourceType,
            columns: view.columns, rows: parts.reduce(0) { $0 + $1.rows }, bytes: bytes.count,
            sha256: "\(Digest.sha256(bytes))",
            viewSha256: "\(Digest.sha256(Array(view.source.rawBytes)))")
        return (entry, bytes)
    }
}

import CLIKit
import ClientKit
import FHIR
import FHIRXML
import Identity
import LedgerCore

/// The files of a load for which the node has an importer, such as HL7 v2, DICOM and CSV.
///
/// The node says which those are, so this client reads no format. It only cuts HL7 files.
struct FileImports: Sendable {
    let client: CairnHTTPClient
    let options: ImportOptions
    let patient: String?
    let isSilent: Bool

    /// How many leading bytes of a file the node gets to detect its format.
    private static let headBytes = 8 * 1024
    /// Never store a VCF as a document, where it would lack the genetic sensitivity class.
    private static let vcf = "vcf"
    private static let hl7 = "hl7v2"
    /// Most notes shown per file, except in a dry run. Hundreds would bury the failures.
    private static let notesShown = 5

    /// The totals of a load's imports.
    struct Summary: Sendable {
        var files = 0
        var stored = 0
        var duplicates = 0
        var queued = 0
        var patients = 0
        var created = 0
        var updated = 0
        var failed = 0
        /// The first `LoadSummary.failuresKeptMax` failures.
        var failures: [Remark] = []
        var waiting: [Remark] = []
        var stopped: ClientError?
        var hasServerFailure = false
    }

    /// A part that failed, with its error code, or that was queued, with its queue item's id.
    struct Remark: Sendable {
        let place: String
        let key: String
        let message: String
    }

    /// A file with its format, and the most bytes that the node takes in a request.
    typealias Recognised = (path: String, format: String, bytesMax: Int)

    /// Those among a plan's files that the node imports.
    func recognise(_ plan: LoadPlan) async throws -> [Recognised] {
        var found: [Recognised] = []
        for file in [LoadPlan.Phase.resources, .documents].flatMap({ plan.phases[$0] ?? [] }) {
            // The loader reports a file that cannot be read.
            guard let head = try? Self.head(of: file) else { continue }
            let answer: JSONView
            do {
                answer = try await post("/api/v1/imports/format", head)
            } catch ClientError.refused {
                // A refusal is reported for each document.
                return []
            }
            guard let format = answer["format"]?.string ?? options.format(of: file.path) else {
                continue
            }
            found.append((file.path, format, Self.number(answer, "bytes_max")))
        }
        return found
    }

    /// The bytes sent for format detection. Of FHIR files, only a document Bundle is sent, as an
    /// outline, because its members come in any order and a narrative may be long.
    private static func head(of file: LoadPlan.File) throws -> [UInt8]? {
        guard file.kind == .document || file.kind == .bundle else { return nil }
        let head = try file.open().read(max: headBytes)
        guard file.kind == .bundle else { return head }
        let words = head.split(separator: UInt8(ascii: "\""))
        func has(_ word: String) -> Bool { words.contains(Array(word.utf8)[...]) }
        // Most other Bundles say so early, and are not read twice.
        if has("collection") || has("searchset"), !has("document") { return nil }
        let whole = try file.json()
        let bundle = try JSONDocument(input: whole).root
        guard bundle["type"]?.string == "document",
            let first = bundle.items("entry").first?["resource"]
        else { return nil }
        let composition = JSONObject([
            "resourceType": first["resourceType"], "type": first["type"], "meta": first["meta"],
        ])
        let outline = JSONObject([
            "resourceType": "Bundle", "type": "document",
            "entry": [JSONObject(["resource": composition])], "meta": bundle["meta"],
        ])
        let text =
            file.xml == nil
            ? outline.bytes : try FHIRXML.xml(fromJSON: JSONDocument(parsing: outline.bytes).root)
        return Array(text.prefix(headBytes))
    }

    /// Sends the files in order: a message may need the one before it.
    func send(_ files: [Recognised], after earlier: Summary) async throws -> Summary {
        var summary = earlier
        for file in files where summary.stopped == nil {
            do {
                let opened = try OpenFile(file.path)
                var isImported = false
                for (bytes, note) in try pieces(of: opened, file) where summary.stopped == nil {
                    guard let report = try await send(bytes, note, of: opened, file, &summary)
                    else { continue }
                    add(report, of: file.path + note, to: &summary)
                    isImported = true
                }
                if isImported { summary.files += 1 }
            } catch let error as ClientError {
                fail(error, of: file.path, format: file.format, in: &summary)
            }
        }
        return summary
    }

    /// The bytes of each request, and what is added to the file's name to tell them apart.
    private func pieces(of opened: OpenFile, _ file: Recognised) throws -> [(Range<Int>, String)] {
        let whole = [(0..<opened.sizeBytes, "")]
        // With --patient, send the file whole so that the node can check it has one patient.
        guard file.format == Self.hl7, patient == nil else { return whole }
        let pieces = try MessagePieces.of(opened, bytesMax: file.bytesMax)
        guard pieces.count > 1 else { return whole }
        return pieces.map { piece in
            let first = piece.messages.lowerBound
            let last = piece.messages.upperBound - 1
            let words = first == last ? "message \(first)" : "messages \(first) to \(last)"
            return (piece.bytes, " (\(words))")
        }
    }

    /// The node's report; `nil` after a failure.
    private func send(
        _ bytes: Range<Int>, _ note: String, of opened: OpenFile, _ file: Recognised,
        _ summary: inout Summary
    ) async throws -> JSONView? {
        guard bytes.count <= file.bytesMax else {
            let message = "too large to import: the limit is \(file.bytesMax >> 20) MiB; "
            let failure = Remark(
                place: file.path + note, key: "too-large", message: message + remedy(file.format))
            fail(failure, in: &summary)
            return nil
        }
        let target = "/api/v1/imports?" + options.query(format: file.format, patient: patient)
        let source = [("Cairn-Source", ImportOptions.encoded(LoadPlan.name(file.path) + note))]
        do {
            guard bytes.count > Loader.jsonBytesMax else {
                let content = try opened.read(at: bytes.lowerBound, max: bytes.count)
                return try await post(target, content, headers: source)
            }
            // Pieces are smaller, so this is the whole file. It is streamed.
            var hasher = ContentDigest.Hasher()
            for start in stride(from: 0, to: bytes.count, by: FileChunks.sizeBytes) {
                hasher.update(try opened.read(at: start, max: FileChunks.sizeBytes))
            }
            let digest = hasher.finish()
            let body = ClientRequest.Body.file(
                path: file.path, sizeBytes: bytes.count, digest: digest)
            return try await post(target, body, digest, headers: source)
        } catch let error as ClientError {
            fail(error, of: file.path + note, format: file.format, in: &summary)
            return nil
        }
    }

    /// What to do with a file that is too large.
    private func remedy(_ format: String) -> String {
        switch format {
        case Self.vcf: "compress it with bgzip, and store it with `cairn genome add`"
        case Self.hl7 where patient != nil:
            "without --patient it is sent in pieces; --as-document stores it unread"
        default: "--as-document stores it unread"
        }
    }

    func post(_ target: String, _ bytes: [UInt8], headers: [(String, String)] = [])
        async throws -> JSONView
    {
        let digest = Digest.sha256(bytes)
        return try await post(target, .bytes(bytes, digest: digest), digest, headers: headers)
    }

    private func post(
        _ target: String, _ body: ClientRequest.Body, _ digest: Digest, headers: [(String, String)]
    ) async throws -> JSONView {
        // The key lets the client retry. The node tells repeats by their content.
        let common = [
            ("Content-Type", "application/octet-stream"), ("Idempotency-Key", "\(digest)"),
        ]
        let request = ClientRequest(.post, target, headers: common + headers, body: body)
        return try await client.answer(to: .untyped(request))
    }

    private func add(_ report: JSONView, of path: String, to summary: inout Summary) {
        summary.stored += Self.number(report, "stored")
        summary.duplicates += Self.number(report, "duplicates")
        summary.queued += Self.number(report, "queued")
        summary.patients += Self.number(report, "patients_created")
        summary.created += Self.number(report, "created")
        summary.updated += Self.number(report, "updated")
        for note in report.items("notes").compactMap(\.string) { tell("note", path, note) }
        var warned: Set<String> = []
        let notesMax = options.dryRun ? Int.max : Self.notesShown
        for item in report["items"].map({ Array($0.elements) }) ?? [] {
            let place = [path, item["place"]?.string].compactMap { $0 }.joined(separator: ": ")
            let reason = item["reason"]?.string ?? ""
            for warning in item["warnings"]?.elements.compactMap(\.string) ?? []
            where warned.insert(warning).inserted && warned.count <= notesMax {
                tell("note", path, warning)
            }
            if let id = item["queue_id"]?.string {
                tell(options.dryRun ? "would wait" : "queued", place, reason)
                guard summary.waiting.count < LoadSummary.failuresKeptMax else { continue }
                summary.waiting.append(Remark(place: place, key: id, message: reason))
            } else if item["status"]?.string == "failed" {
                fail(Remark(place: place, key: "unprocessable", message: reason), in: &summary)
            }
        }
        if warned.count > notesMax {
            tell("note", path, "\(warned.count - notesMax) more; --dry-run lists all notes.")
        }
        if report["format"]?.string == ImportOptions.csv,
            ["stored", "duplicates", "failed"].allSatisfy({ Self.number(report, $0) == 0 })
        {
            let message = "the table yields no records, because every row needs review"
            fail(Remark(place: path, key: "unprocessable", message: message), in: &summary)
        }
    }

    func fail(
        _ error: ClientError, of path: String, format: String, in summary: inout Summary
    ) {
        var message = error.message
        switch error {
        case .unreachable:
            summary.stopped = error
            summary.hasServerFailure = true
        case .server(let status, _):
            summary.hasServerFailure = true
            if status == 503 || status == 507 { summary.stopped = error }
        case .refused(let status, let answer):
            if status == 401 { summary.stopped = error }
            if !answer.hint.isEmpty { message += "; \(answer.hint)" }
            if format == Self.vcf {
                if status == 413 { message += "; see `cairn genome add`" }
            } else if status == 413 {
                message += "; " + remedy(format)
            } else if status == 422 {
                message += "; --as-document stores it unread"
            }
        case .file(_, let cause): message = cause
        case .notFound, .follows, .unexpected: break
        }
        fail(Remark(place: path, key: error.code, message: message), in: &summary)
    }

    private func fail(_ failure: Remark, in summary: inout Summary) {
        tell("failed", failure.place, failure.message)
        summary.failed += 1
        if summary.failures.count < LoadSummary.failuresKeptMax { summary.failures.append(failure) }
    }

    private func tell(_ kind: String, _ place: String, _ message: String) {
        if !isSilent { Output.error(TerminalText.escaped("\(kind): \(place): \(message)") + "\n") }
    }

    private static func number(_ object: JSONView, _ name: String) -> Int {
        object[name]?.integer ?? 0
    }
}

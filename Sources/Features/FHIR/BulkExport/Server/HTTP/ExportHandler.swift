import CairnKit
import NIOCore

/// The status, the files and the cancellation of an export.
struct ExportHandler: RouteHandler {
    let context: RouteContext

    func exportStatus() throws -> Response {
        let job = try exportJob()
        _ = try exportReader(job)
        func waiting(_ progress: String) -> Response {
            Response.empty(.accepted, headers: [.own("X-Progress"): progress, .retryAfter: "1"])
        }
        switch job.status {
        case .queued: return waiting("queued")
        case .running(let resources): return waiting("resources exported: \(resources)")
        case .failed(let error): throw error
        case .complete(let files):
            var headers = HTTPFields()
            headers[.expires] = job.expiresMs.map { HTTPDate.format(Int64(clamping: $0)) }
            return Response.bytes(
                try Response.jsonBytes(manifest(job, files)), mediaType: APIOperation.json,
                headers: headers)
        }
    }

    func cancelExport() async throws -> Response {
        let job = try exportJob()
        let exports = node.exports
        await exports.offThread { exports.remove(job) }
        return Response.empty(.accepted)
    }

    func exportFile() async throws -> Response {
        let job = try exportJob()
        let exports = node.exports
        let reader = try exportReader(job)
        let status = job.status
        if case .failed(let error) = status { throw error }
        guard case .complete(let files) = status,
            let file = files.first(where: { $0.name == call.argument(1) })
        else { throw NodeError(.notFound, "this export has no file with this name") }
        guard file.held == nil else {
            throw NodeError(
                .gone, "this file was prepared by 0.7.0, with a status that is no longer served",
                hint: "start the export again")
        }
        let rows = try await exports.offThread {
            try await DownloadCheck(reader).auditDownload(of: file, in: job)
        }
        let lines = ExportLines(base: call.fhirBase)
        let body = ResponseBody(contentLength: lines.sizeBytes(of: file)) { writer in
            if let text = file.text { try await writer.write(ByteBuffer(string: text)) }
            var rest = rows[...]
            while !rest.isEmpty {
                if case .failed(let error) = job.status { throw error }
                let chunk = try await exports.offThread { [rest] in
                    try await lines.chunk(of: rest, reader.records)
                }
                try await writer.write(ByteBuffer(bytes: chunk.bytes))
                rest = rest.dropFirst(chunk.rows)
            }
            try await writer.finish(nil)
        }
        return Response.file(
            mediaType: ExportFile.mediaType, status: .ok, headers: [:],
            body: handlers.transfer(body, call))
    }

    private func statusURL(of job: ExportJob) -> String { "\(call.fhirBase)/_export/\(job.id)" }

    private func exportJob() throws -> ExportJob {
        try call.body.requireNone()
        return try node.exports.job(call.argument(0), of: try caller)
    }

    /// Decides with this request's credential, for the purpose of the kick-off.
    private func exportReader(_ job: ExportJob) throws -> RecordReader {
        try node.access.exportReader(
            AccessRequest(
                try caller, purpose: job.requester.purpose,
                workstation: try call.workstation()))
    }

    private func manifest(_ job: ExportJob, _ files: [ExportFile]) -> ExportManifest {
        func listed(_ section: ExportFile.Section) -> [ExportManifest.File] {
            files.filter { $0.section == section }.map {
                .init(type: $0.type, url: "\(statusURL(of: job))/\($0.name)", count: $0.lines)
            }
        }
        return ExportManifest(
            transactionTime: Instant.format(Int64(clamping: job.transactionMs)), request: job.url,
            requiresAccessToken: true, output: listed(.output), deleted: listed(.deleted),
            error: listed(.error))
    }
}

/// The status of a complete export, as FHIR Bulk Data Access defines it.
struct ExportManifest: Codable {
    struct File: Codable {
        let type, url: String
        let count: Int
    }

    let transactionTime, request: String
    let requiresAccessToken: Bool
    let output, deleted, error: [File]
}

extension ExportFile {
    static let mediaType = "application/fhir+ndjson"

    /// Unique within its job.
    fileprivate var name: String { "\(type)-\(list).ndjson" }
}

extension ExportHandler {
    /// Starts an export. It is asynchronous with or without `Prefer: respond-async`.
    func kickOff(_ level: ExportLevel) async throws -> Response {
        guard call.head.method != .head else { throw MethodNotAllowed(allowed: [.get, .post]) }
        let preferences = (call.header(.prefer) ?? "").lowercased()
            .filter { $0 != " " && $0 != "\"" }.split { $0 == "," || $0 == ";" }
        let reader = try reader
        var request = try ExportRequest(
            try await kickOffParameters(), isAboutPatients: level != .system,
            isLenient: preferences.contains("handling=lenient")
        ) { _ = try $0.search(reader.records.index, base: call.serverBase) }
        // An unknown value set is refused now, and does not fail the job.
        for filter in request.filters {
            _ = try await reader.resolved([
                filter.search(reader.records.index, base: call.serverBase)
            ])
        }
        if let scope = reader.request.caller.scope { try request.restrict(to: scope) }
        if level == .group {
            let group = try await reader.readForSelection(group: try call.resourceID(0))
            try request.restrict(toGroup: try group.parsed(), nowMs: Int64(clamping: clock()))
        }
        // An export that finds nothing is audited too.
        reader.trail.add(AccessNote(.listing, of: nil, nil))
        try await call.accessContext.settle()
        let url = call.origin + call.path + (call.query.map { "?" + $0 } ?? "")
        let exports = node.exports
        let base = call.fhirBase
        let job = try await exports.offThread { [request] in
            try exports.start(request, by: reader.request, url: url, base: base)
        }
        return Response.empty(.accepted, headers: [.contentLocation: statusURL(of: job)])
    }

    /// Those of the query, and of a POST's Parameters resource.
    private func kickOffParameters() async throws -> [(name: String, value: String)] {
        let query = try parameters.rest
        guard call.head.method == .post, call.body.isAnnounced else {
            try call.body.requireNone()
            return query
        }
        try ContentNegotiation.requireJSONBody(call)
        return try await query
            + call.body.collect(limitBytes: ExportLimits.bodyBytesMax, Self.exportParameters)
    }

    private static func exportParameters(_ body: [UInt8]) throws -> [(name: String, value: String)]
    {
        let root: JSONView
        do {
            root = try JSONDocument(input: body).root
        } catch {
            throw NodeError(.badRequest, error.description)
        }
        guard root.resourceType == "Parameters" else {
            throw NodeError(.badRequest, "the body must be a Parameters resource")
        }
        return try root.items("parameter").map { parameter in
            guard let name = parameter["name"]?.string, let value = parameter.choiceValue?.value
            else {
                throw NodeError(.badRequest, "each parameter must have a name and a value")
            }
            let text = (value["reference"] ?? value).string
            return (name, text ?? String(decoding: value.rawBytes, as: UTF8.self))
        }
    }
}

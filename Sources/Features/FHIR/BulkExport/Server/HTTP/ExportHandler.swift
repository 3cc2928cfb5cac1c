import AccessAudit
import AccessPolicy
import FHIR
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import NIOCore
import NodeSupport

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
        let (job, exports) = (try exportJob(), node.exports)
        await exports.offThread { exports.remove(job) }
        return Response.empty(.accepted)
    }

    func exportFile() async throws -> Response {
        let (job, exports) = (try exportJob(), node.exports)
        let reader = try exportReader(job)
        let status = job.status
        if case .failed(let error) = status { throw error }
        guard case .complete(let files) = status,
            let file = files.first(where: { $0.name == call.argument(1) })
        else { throw NodeError(.notFound, "this export has no file with this name") }
        try await exports.offThread { try await reader.auditDownload(of: file, in: job) }
        let body = ResponseBody(contentLength: file.sizeBytes) { writer in
            for number in file.chunks {
                let chunk = try await exports.offThread { try job.chunk(number) }
                try await writer.write(ByteBuffer(bytes: chunk))
            }
            try await writer.finish(nil)
        }
        return Response.file(
            mediaType: ExportFile.mediaType, status: .ok, headers: [:],
            body: handlers.transfer(body, call))
    }

    private func exportJob() throws -> ExportJob {
        try call.body.requireNone()
        return try node.exports.job(call.argument(0), of: try caller)
    }

    /// Decides with this request's credential, for the purpose of the kick-off.
    private func exportReader(_ job: ExportJob) throws -> RecordReader {
        try node.access.exportReader(
            AccessRequest(
                try caller, purpose: job.requester.purpose,
                workstation: try call.workstation() ?? call.accessContext.address))
    }

    private func manifest(_ job: ExportJob, _ files: [ExportFile]) -> ExportManifest {
        func listed(_ section: ExportFile.Section) -> [ExportManifest.File] {
            files.filter { $0.section == section }.map {
                .init(type: $0.type, url: "\(call.statusURL(of: job))/\($0.name)", count: $0.lines)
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
    fileprivate var name: String { "\(type)-\(listChunk).ndjson" }
}

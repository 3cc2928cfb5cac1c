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
extension Handlers {
    func exportStatus(_ call: Call) throws -> Response {
        let job = try exportJob(call)
        _ = try exportReader(call, job)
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
                manifest(job, files, call), mediaType: APIOperation.json, headers: headers)
        }
    }

    func cancelExport(_ call: Call) async throws -> Response {
        let (job, exports) = (try exportJob(call), node.exports)
        await exports.offThread { exports.remove(job) }
        return Response.empty(.accepted)
    }

    func exportFile(_ call: Call) async throws -> Response {
        let (job, exports) = (try exportJob(call), node.exports)
        let reader = try exportReader(call, job)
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
            mediaType: ExportFile.mediaType, status: .ok, headers: [:], body: transfer(body, call))
    }

    private func exportJob(_ call: Call) throws -> ExportJob {
        try call.body.requireNone()
        return try node.exports.job(call.argument(0), of: try call.requireCaller())
    }

    /// Decides with this request's credential, for the purpose of the kick-off.
    private func exportReader(_ call: Call, _ job: ExportJob) throws -> RecordReader {
        try node.access.exportReader(
            AccessRequest(
                try call.requireCaller(), purpose: job.requester.purpose,
                workstation: try call.workstation() ?? call.sight.address))
    }

    private func manifest(_ job: ExportJob, _ files: [ExportFile], _ call: Call) -> [UInt8] {
        var writer = JSONWriter()
        writer.beginObject()
        writer.member("transactionTime", Instant.format(Int64(clamping: job.transactionMs)))
        writer.member("request", job.url)
        writer.key("requiresAccessToken")
        writer.boolean(true)
        for section in ExportFile.Section.allCases {
            writer.key(section.rawValue)
            writer.beginArray()
            for file in files where file.section == section {
                writer.beginObject()
                writer.member("type", file.type)
                writer.member("url", "\(call.statusURL(of: job))/\(file.name)")
                writer.key("count")
                writer.integer(file.lines)
                writer.endObject()
            }
            writer.endArray()
        }
        writer.endObject()
        return writer.bytes
    }
}

extension ExportFile {
    static let mediaType = "application/fhir+ndjson"

    /// Unique within its job.
    fileprivate var name: String { "\(type)-\(listChunk).ndjson" }
}

import AccessAudit
import AccessPolicy
import FHIR
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import Identity
import LedgerCore
import NodeSupport
import RecordStore

extension ExportHandler {
    /// Starts an export. It is asynchronous with or without `Prefer: respond-async`.
    func kickOff(_ level: ExportLevel) async throws -> Response {
        guard call.head.method != .head else { throw MethodNotAllowed(allowed: [.get, .post]) }
        let preferences = (call.header(.prefer) ?? "").lowercased()
            .filter { $0 != " " && $0 != "\"" }.split { $0 == "," || $0 == ";" }
        var request = try ExportRequest(
            try await kickOffParameters(), isAboutPatients: level != .system,
            isLenient: preferences.contains("handling=lenient"))
        let reader = try reader
        if let scope = reader.request.caller.scope { try request.restrict(to: scope) }
        if level == .group {
            let group = try await reader.read(type: "Group", id: try call.resourceID(0))
            try request.restrict(toGroup: try group.parsed(), nowMs: Int64(clamping: clock()))
        }
        // An export that finds nothing is audited too.
        reader.trail.add(AccessNote(.listing, of: nil, nil))
        try await call.accessContext.settle()
        let url = call.origin + call.path + (call.query.map { "?" + $0 } ?? "")
        let job = try node.exports.start(request, by: reader.request, url: url)
        return Response.empty(.accepted, headers: [.contentLocation: call.statusURL(of: job)])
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

extension Call {
    func statusURL(of job: ExportJob) -> String { "\(fhirBase)/_export/\(job.id)" }
}

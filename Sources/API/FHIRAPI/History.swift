import HTTPTypes
import AccessPolicy
import FHIR
import HTTPKit
import Hummingbird
import LedgerCore
import NodeSupport
import RecordStore

/// The versions of one resource, of a type or of the system, newest first.
extension FHIRHandler {
    func history() async throws -> Response {
        try call.body.requireNone()
        let parameters = try call.fhirParameters()
        let query = try HistoryQuery(parameters.rest)
        let type = try call.resourceType()
        let id = try call.resourceID()
        let page = try await reader.history(type: type, id: id, query)
        let links = SearchLinks(
            base: "\(call.fhirBase)/\(type)/\(id)/_history", query: call.query ?? ""
        ).paged(next: page.nextCursor, for: context)
        return Response.json(
            try HistoryBundle.json(page, base: call.fhirBase, links: links), isFHIR: true)
    }

    /// - Parameter type: `nil` for all types.
    func history(type: String?) async throws -> Response {
        try call.body.requireNone()
        let query = try HistoryQuery(try call.fhirParameters().rest)
        let page = try await reader.history(type: type, query)
        let path = [call.fhirBase, type, "_history"].compactMap { $0 }.joined(separator: "/")
        let links = SearchLinks(base: path, query: call.query ?? "").paged(
            next: page.nextCursor, for: context)
        var response = Response.json(
            try HistoryBundle.json(page, base: call.fhirBase, links: links), isFHIR: true)
        // A history Bundle has no place for an outcome.
        let types = Set(type.map { [$0] } ?? FHIRDefinitions.shared.resourceTypes)
        response.headers[.own("Warning")] = try reader.scopeWarnings(types).first.map {
            #"199 - "\#($0.diagnostics)""#
        }
        return response
    }
}

/// A page of a history as a Bundle.
enum HistoryBundle {
    static func json(_ page: HistoryPage, base: String, links: SearchLinks?) throws -> [UInt8] {
        var writer = BundleWriter(
            .history, total: page.total, selfLink: links?.own, previousLink: links?.previous,
            nextLink: page.nextCursor.flatMap { links?.next($0) }, capacityBytes: 64 << 10)
        for version in page.versions { writer.append(try entry(version, base: base)) }
        if let erasure = page.erasure { writer.append(entry(erasure, base: base)) }
        return writer.finish()
    }

    private static func entry(
        _ version: HistoryEntry, base: String
    ) throws -> BundleWriter.Entry {
        let row = version.row
        let method = Self.method(row)
        return BundleWriter.Entry(
            fullUrl: "\(base)/\(row.reference)",
            resource: try version.stored.map { try ResourceResponse.json($0) },
            request: .init(method: method, url: method == .post ? row.type : row.reference),
            response: .init(
                status: row.deleted
                    ? "204 No Content" : version.isCreation ? "201 Created" : "200 OK",
                etag: row.etag, lastModifiedMs: row.lastUpdatedMs))
    }

    /// The single entry that replaces all versions of an erased record.
    private static func entry(_ erased: ErasedRecord, base: String) -> BundleWriter.Entry {
        BundleWriter.Entry(
            fullUrl: "\(base)/\(erased.reference)",
            request: .init(method: .delete, url: erased.reference),
            response: .init(
                status: "410 Gone", lastModifiedMs: Int64(clamping: erased.decidedMs),
                outcome: ProblemResponse.bytes(NodeError(erased: erased.erasure), isFHIR: true)))
    }

    /// The method that wrote a version. A server-assigned id equals the record id, so any other id
    /// means that the first version was a PUT.
    private static func method(_ row: VersionRow) -> BundleRequest.Method {
        if row.deleted { return .delete }
        return row.version == 1 && row.fhirID == row.record.description ? .post : .put
    }
}

import AccessPolicy
import FHIR
import HTTPKit
import HTTPTypes
import Hummingbird
import NodeSupport
import RecordStore

/// POST of a transaction or batch Bundle to the base.
extension FHIRHandler {
    func bundle() async throws -> Response {
        try call.fhirParameters().requireOnly([])
        try ContentNegotiation.requireJSONBody(call)
        let request = try writeRequest()
        let preference = Preference(call)
        let base = call.fhirBase
        return try await call.body.collect(limitBytes: GatewayLimits.jsonBodyBytesMax) { body in
            // A batch's operations apply the site's rules as they do outside one.
            let outcome = try await services.withWriteRules {
                try await BundleProcessor(records, request).process(body)
            }
            var headers = HTTPFields()
            headers[.cairnTransaction] = outcome.transaction
            if outcome.isReplay { headers[.idempotencyReplayed] = "true" }
            let answer = BundleAnswer(
                base: base, reader: try reader.together(), preference: preference,
                operations: try await operations(in: body, after: outcome))
            return Response.json(try await answer.json(outcome), isFHIR: true, headers: headers)
        }
    }
}

/// A transaction-response or batch-response. Resources that were written come back only where the
/// client asked for them: a bundle's author has them.
struct BundleAnswer {
    let base: String
    let reader: RecordReader
    let preference: Preference
    /// Entries that are answered already, by position.
    var operations: [Int: BundleWriter.Entry] = [:]

    func json(_ outcome: BundleOutcome) async throws -> [UInt8] {
        let kind: BundleWriter.Kind =
            outcome.kind == .transaction ? .transactionResponse : .batchResponse
        var writer = BundleWriter(kind, capacityBytes: 256 * (outcome.entries.count + 1))
        for (place, outcome) in outcome.entries.enumerated() {
            var entry = if let known = operations[place] { known } else { try await entry(outcome) }
            if case .written(let written) = outcome, !written.warnings.isEmpty {
                entry.response?.outcome = OperationOutcome.json(written.warnings.map(\.issue))
            }
            writer.append(entry)
        }
        return writer.finish()
    }

    private func entry(_ outcome: EntryOutcome) async throws -> BundleWriter.Entry {
        switch outcome {
        case .written(let outcome): return try await written(outcome)
        case .read(let stored, let subset):
            return BundleWriter.Entry(
                fullUrl: "\(base)/\(stored.row.reference)",
                resource: try ResourceResponse.json(stored, subset: subset),
                response: .init(
                    status: "200 OK", etag: stored.row.etag,
                    lastModifiedMs: stored.row.lastUpdatedMs))
        case .searched(let page, let path, let query):
            let links = SearchLinks(base: "\(base)/\(path)", query: query)
            return BundleWriter.Entry(
                resource: try SearchBundle.json(page, base: base, links: links),
                response: .init(status: "200 OK"))
        case .history(let page, let path, let query):
            let links = SearchLinks(base: "\(base)/\(path)", query: query)
            return BundleWriter.Entry(
                resource: try HistoryBundle.json(page, base: base, links: links),
                response: .init(status: "200 OK"))
        case .failed(let error): return BundleWriter.Entry(error)
        }
    }

    private func written(_ outcome: WriteOutcome) async throws -> BundleWriter.Entry {
        guard let row = outcome.row, !row.deleted else {
            return BundleWriter.Entry(
                response: .init(
                    status: "204 No Content", etag: outcome.row?.etag,
                    lastModifiedMs: outcome.row?.lastUpdatedMs))
        }
        var entry = BundleWriter.Entry(
            fullUrl: "\(base)/\(row.reference)",
            response: .init(
                status: outcome.effect == .created ? "201 Created" : "200 OK",
                location: ResourceResponse.location(row), etag: row.etag,
                lastModifiedMs: row.lastUpdatedMs))
        if preference == .representation {
            do {
                entry.resource = try ResourceResponse.json(
                    try await reader.stored(by: outcome, row))
            } catch let error as NodeError where [.tooLarge, .busy].contains(error.code) {
                // The write succeeded, so return the entry without the resource.
            }
        }
        if preference == .outcome { entry.response?.outcome = OperationOutcome.json([]) }
        return entry
    }
}

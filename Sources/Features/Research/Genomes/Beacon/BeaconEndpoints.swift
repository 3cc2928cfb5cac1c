import ConsoleKit
import FHIR
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import Identity
import LedgerCore
import NodeSupport

extension GenomesFeature {
    static let beaconPath = "/api/v1/beacon"
    static let variantsPath = beaconPath + "/g_variants"
    static let carriersPath = "/carriers"

    static var beaconEndpoints: [Endpoint] {
        let information = BeaconDocuments.Kind.allCases.map { kind in
            Endpoint(
                .get, beaconPath + kind.path, name: "beacon" + kind.rawValue, permission: .open,
                documentation: .one(
                    "Describe the GA4GH Beacon (\(kind.rawValue)).", APIOperation.json,
                    BeaconDocuments.jsonSchema)
            ) { .json(try BeaconDocuments($0).information(kind).bytes, isFHIR: false) }
        }
        let queries = [(HTTPRequest.Method.get, "beaconVariants"), (.post, "beaconVariantsByPost")]
            .map { method, name in
                Endpoint(
                    method, variantsPath, name: name, permission: .roles([.researcher]),
                    documentation: beaconQuery(hasBody: method == .post)
                ) { try await GenomeHandler($0).beaconQuery() }
            }
        return information + queries
            + Endpoint.form(
                carriersPath, name: "carriersForm", permission: .roles([.researcher]), traits: [],
                summary: "Count the carriers of a variant in a study."
            ) { try await GenomeHandler($0).carriersPage() }
    }

    private static func beaconQuery(hasBody: Bool) -> APIOperation {
        let query = BeaconRequest.parameters.map {
            APIOperation.Parameter(
                name: $0, summary: "See the guide to genomes.", schema: APISchema.string)
        }
        let json = [(type: APIOperation.json, schema: BeaconDocuments.jsonSchema)]
        return APIOperation(
            summary: "Count a study's carriers of a variant, with noise (GA4GH Beacon v2).",
            query: hasBody ? [] : query, body: hasBody ? json : [],
            answers: [200, 400, 403, 404, 409, 413, 422, 503, 507].map { ($0, json) },
            problems: [429])
    }
}

extension GenomeHandler {
    /// GET and POST /api/v1/beacon/g_variants
    fileprivate func beaconQuery() async throws -> Response {
        let documents = try BeaconDocuments(context)
        do {
            let request =
                call.head.method == .post
                ? try await call.body.collect(limitBytes: BeaconRequest.bytesMax) {
                    try BeaconRequest(json: $0)
                } : try BeaconRequest(try call.parameters())
            let count = try await node.beacon.count(request, by: caller)
            return .json(try documents.answer(count, to: request).bytes, isFHIR: false)
        } catch let error as NodeError where error.code != .busy && error.code != .unauthorized {
            return .json(
                documents.failure(error).bytes, status: ProblemTable.status(error.code),
                isFHIR: false)
        }
    }
}

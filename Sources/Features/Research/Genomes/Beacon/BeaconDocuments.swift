import CairnKit
import Studies

/// Response bodies of the GA4GH Beacon v2 framework.
struct BeaconDocuments {
    /// The informational endpoints.
    enum Kind: String, CaseIterable {
        case root = "Root"
        case info = "Info"
        case serviceInfo = "ServiceInfo"
        case configuration = "Configuration"
        case entryTypes = "EntryTypes"
        case map = "Map"
        case filteringTerms = "FilteringTerms"

        var path: String {
            switch self {
            case .root: ""
            case .serviceInfo: "/service-info"
            case .entryTypes: "/entry_types"
            case .filteringTerms: "/filtering_terms"
            case .info, .configuration, .map: "/" + rawValue.lowercased()
            }
        }
    }

    /// What the OpenAPI document says of all of them.
    static let jsonSchema = APISchema.standard("GA4GH Beacon v2", "https://docs.genomebeacons.org")
    static let apiVersion = "v2.0.0"
    private static let specification =
        "https://raw.githubusercontent.com/ga4gh-beacon/beacon-v2/main"
    private static let entryType = "genomicVariant"
    private static let schema = "ga4gh-beacon-variant-v2.0.0"
    private static let none = JSONValue.keeping([String]())

    private let member: Identifier
    private let memberName, origin, version: String

    init(_ context: RouteContext) throws {
        member = context.node.identity.member
        memberName = try context.node.studies.name(of: member)
        origin = context.call.origin
        version = context.handlers.configuration.version
    }

    private var id: String { "cairn.\(member)" }
    private var name: String { "Beacon of \(memberName)" }

    private func meta(schemas: any JSONWritable) -> JSONObject {
        JSONObject(["beaconId": id, "apiVersion": Self.apiVersion, "returnedSchemas": schemas])
    }

    func information(_ kind: Kind) -> JSONObject {
        let organization = JSONObject(["id": "\(member)", "name": memberName, "url": origin])
        let schemas = Self.specification + "/framework/json/configuration/"
        let response: JSONObject
        switch kind {
        case .serviceInfo:
            let type = JSONObject(["group": "org.ga4gh", "artifact": "beacon", "version": "v2.0.0"])
            return JSONObject([
                "id": id, "name": name, "type": type, "organization": organization,
                "version": version,
            ])
        case .root, .info:
            response = JSONObject([
                "id": id, "name": name, "apiVersion": Self.apiVersion, "environment": "prod",
                "organization": organization, "version": version,
                "description": "Counts carriers among a study's consenting patients, with noise.",
            ])
        case .configuration:
            response = JSONObject([
                "$schema": schemas + "beaconConfigurationSchema.json",
                "maturityAttributes": JSONObject(["productionStatus": "PROD"]),
                "securityAttributes": JSONObject([
                    "defaultGranularity": "count", "securityLevels": ["CONTROLLED"],
                ]), "entryTypes": entryTypes,
            ])
        case .entryTypes: response = JSONObject(["entryTypes": entryTypes])
        case .map:
            let variants = JSONObject([
                "entryType": Self.entryType, "rootUrl": origin + GenomesFeature.variantsPath,
            ])
            response = JSONObject([
                "$schema": schemas + "beaconMapSchema.json",
                "endpointSets": JSONObject([Self.entryType: variants]),
            ])
        case .filteringTerms: response = JSONObject(["filteringTerms": Self.none])
        }
        return JSONObject(["meta": meta(schemas: Self.none), "response": response])
    }

    private var entryTypes: JSONObject {
        let schema = JSONObject([
            "id": Self.schema, "name": "Default schema for a genomic variation",
            "referenceToSchemaDefinition": Self.specification
                + "/models/json/beacon-v2-default-model/genomicVariations/defaultSchema.json",
        ])
        return JSONObject([
            Self.entryType: JSONObject([
                "id": Self.entryType, "name": "Genomic variants",
                "ontologyTermForThisType": JSONObject([
                    "id": "SO:0001060", "label": "sequence_variant",
                ]), "partOfSpecification": "Beacon " + Self.apiVersion, "defaultSchema": schema,
                "nonFilteredQueriesAllowed": false,
            ])
        ])
    }

    private func meta(requested: String, returned: String) -> JSONObject {
        var meta = meta(schemas: [
            JSONObject(["entityType": Self.entryType, "schema": Self.schema])
        ])
        meta.add("returnedGranularity", returned)
        meta.add(
            "receivedRequestSummary",
            JSONObject([
                "apiVersion": Self.apiVersion, "requestedSchemas": Self.none,
                "pagination": JSONObject(["skip": 0, "limit": 0]),
                "requestedGranularity": requested,
            ]))
        return meta
    }

    /// `exists` follows from the noisy count alone: an exact one would give a carrier away.
    func answer(_ count: CarrierCount, to request: BeaconRequest) throws -> JSONObject {
        let isBoolean = request.granularity == "boolean"
        var shown = count
        if isBoolean {
            shown.total = nil
            shown.interval = nil
        }
        return JSONObject([
            "meta": meta(requested: request.granularity, returned: isBoolean ? "boolean" : "count"),
            "responseSummary": JSONObject([
                "exists": count.exceedsNoise, "numTotalResults": shown.total.map { Int($0) },
            ]), "info": JSONValue.raw(try canonicalJSON(shown)[...]),
        ])
    }

    /// With Beacon's members, and those of Cairn's other errors.
    func failure(_ error: NodeError) -> JSONObject {
        JSONObject([
            "meta": meta(requested: "count", returned: "count"),
            "error": JSONObject([
                "errorCode": ProblemTable.status(error.code).code,
                "errorMessage": error.message + (error.hint.map { ": " + $0 } ?? ""),
                "code": error.code.rawValue, "message": error.message, "hint": error.hint,
            ]),
        ])
    }
}

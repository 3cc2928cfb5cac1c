import ConsoleKit
import FHIR
import FHIRAPI
import FeatureKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import Identity
import LedgerCore
import NodeSupport
import Studies

extension ExtractsFeature: EndpointProvider {
    static let extractsPath = "/api/v1/extracts"
    static let permitsPath = "/api/v1/extract-permits"
    static let signersPath = "/api/v1/extract-signers"
    static let officers: Set<Role> = [.administrator, .privacyOfficer]

    package static let endpoints: [Endpoint] = [
        Endpoint(
            .post, extractsPath, name: "makeExtract", permission: .roles([.researcher]),
            documentation: .makeExtract
        ) { handlers, call in
            try handlers.requireNoQuery(call)
            let request = try await call.body.collect(limitBytes: ExtractRequest.bytesMax) {
                try ExtractRequest(json: $0)
            }
            return try await handlers.download(request, call)
        },
        Endpoint(
            .post, permitsPath, name: "permitExtracts", permission: .roles(officers),
            documentation: .permitExtracts
        ) { try await $0.permitExtracts($1) },
        Endpoint(
            .get, signersPath + "/{id}", name: "readExtractSigner", permission: .ownPeople,
            documentation: .one(
                "The member whose node has the key that signed a manifest.", APIOperation.json,
                APISchema.object([("member", APISchema.string)]), problems: [404])
        ) { handlers, call in
            try handlers.requireNoQuery(call)
            let member = try handlers.node.extracts.signer(call.argument(0))
            return .json(JSONObject(["member": member]).bytes, isFHIR: false)
        },
        Endpoint(
            .get, "/studies/{id}/extracts", name: "extractsPage", permission: .ownPeople,
            traits: [.page],
            documentation: .page("Who allows extracts for a study.", problems: [404, 409])
        ) { try await $0.extractsPage($1) },
        .post(
            "/studies/{id}/extracts", name: "extractPermitButton", permission: .roles(officers),
            traits: [], summary: "Allow or stop extracts for a study."
        ) { try await $0.extractPermitButton($1) },
        Endpoint(
            .get, "/studies/{id}/extract.zip", name: "downloadExtract",
            permission: .roles([.researcher]), traits: [.page], documentation: .downloadExtract
        ) { handlers, call in
            let format = try call.parameters().first { $0.name == "format" }?.value
            let request = try ExtractRequest(study: call.argument(0), format: format)
            return try await handlers.download(request, call)
        },
    ]
}

extension Handlers {
    fileprivate func download(_ request: ExtractRequest, _ call: Call) async throws -> Response {
        .bytes(
            try await node.extracts.archive(request, by: call.requireCaller()),
            mediaType: ZipArchive.mediaType,
            headers: [.contentDisposition: #"attachment; filename="extract.zip""#])
    }

    fileprivate func permitExtracts(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        let body = try await call.body.collect(limitBytes: 4_096) {
            try JSONView(request: $0, fields: ["study": .string, "allowed": .boolean])
        }
        guard let name = body["study"]?.string, let isAllowed = body["allowed"]?.bool else {
            throw NodeError(.badRequest, "study and allowed are required")
        }
        let study = try node.studies.study(named: name)
        try node.extractSource.allow(isAllowed, study, by: call.requireCaller())
        return .json(
            JSONObject(["study": "\(study.id)", "allowed": isAllowed]).bytes, isFHIR: false)
    }
}

extension APIOperation {
    private static let format = APISchema.pattern("^(csv|ndjson)$")

    fileprivate static var makeExtract: APIOperation {
        let request = APISchema.object([
            ("study?", APISchema.string), ("format?", format),
            ("views?", APISchema.list(APISchema.any)),
        ])
        return APIOperation(
            summary: "De-identified tables of a study's patients, with a signed manifest.",
            body: [(json, request)], answers: [(200, [(ZipArchive.mediaType, APISchema.binary)])],
            problems: [404, 409, 413, 422, 429, 503, 507])
    }

    fileprivate static var permitExtracts: APIOperation {
        let permit = APISchema.object([("study", APISchema.string), ("allowed", APISchema.flag)])
        return APIOperation(
            summary: "Allow or stop extracts of this member's patients for a study.",
            body: [(json, permit)], answers: [(200, [(json, permit)])],
            problems: [404, 409, 413, 503, 507])
    }

    fileprivate static var downloadExtract: APIOperation {
        .one(
            "A study's extract with the default views.", ZipArchive.mediaType, APISchema.binary,
            query: [Parameter(name: "format", summary: "Of the tables.", schema: format)],
            problems: [404, 409, 422, 429, 503, 507], form: .page)
    }
}

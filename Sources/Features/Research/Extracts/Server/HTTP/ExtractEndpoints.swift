import ConsoleKit
import FHIR
import FeatureKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import Identity
import LedgerCore
import NodeSupport
import Studies
import Views

/// Whether this member allows a study extracts.
struct ExtractPermit: Codable, Sendable {
    let study: String
    let allowed: Bool
}

/// The member whose node signed a manifest.
struct ExtractSigner: Codable, Sendable { let member: String }

extension ExtractsFeature: EndpointProvider {
    static let extractsPath = "/api/v1/extracts"
    static let permit = Route<ExtractPermit, ExtractPermit>(.post, "/api/v1/extract-permits")
    static let signer = Route<NoBody, ExtractSigner>(.get, "/api/v1/extract-signers/{id}")
    static let officers: Set<Role> = [.administrator, .privacyOfficer]

    package static let endpoints: [Endpoint] = [
        Endpoint(
            .post, extractsPath, name: "makeExtract", permission: .roles([.researcher]),
            documentation: APIOperation(
                summary: "De-identified tables of a study's patients, with a signed manifest.",
                body: [(APIOperation.json, request)],
                answers: [(200, [(ZipArchive.mediaType, APISchema.binary)])],
                problems: [404, 409, 413, 422, 429, 503, 507])
        ) { try await ExtractHandler($0).make() },
        .json(
            permit, name: "permitExtracts", permission: .roles(officers),
            summary: "Allow or stop extracts of this member's patients for a study.",
            problems: [404, 409, 503, 507], bodyBytesMax: 4_096
        ) { try ExtractHandler($0).decide($1) },
        .json(
            signer, name: "readExtractSigner", permission: .ownPeople,
            summary: "The member whose node has the key that signed a manifest.", problems: [404]
        ) { ExtractSigner(member: try $0.node.extracts.signer($0.call.argument(0))) },
        .page(
            "/studies/{id}/extracts", name: "extractsPage", permission: .ownPeople, traits: [],
            summary: "Who allows extracts for a study.", problems: [404, 409]
        ) { try await ExtractHandler($0).extractsPage() },
        .post(
            "/studies/{id}/extracts", name: "extractPermitButton", permission: .roles(officers),
            traits: [], summary: "Allow or stop extracts for a study."
        ) { try await ExtractHandler($0).permitButton() },
        Endpoint(
            .get, "/studies/{id}/extract.zip", name: "downloadExtract",
            permission: .roles([.researcher]), traits: [.page],
            documentation: .one(
                "A study's extract with the default views.", ZipArchive.mediaType, APISchema.binary,
                query: [.init(name: "format", summary: "Of the tables.", schema: format)],
                problems: [404, 409, 422, 429, 503, 507], form: .page)
        ) {
            let format = try $0.call.parameters().first { $0.name == "format" }?.value
            return try await ExtractHandler($0).download(
                .init(study: $0.call.argument(0), format: format))
        },
    ]

    private static let format = APISchema.words(ExtractRequest.formats.map(\.rawValue))
    /// It has no Codable type, since the manifest has the digests of the views' own bytes.
    private static let request = APISchema.object([
        ("study?", APISchema.string), ("format?", format),
        ("views?", APISchema.list(APISchema.any)),
    ])
}

/// Answers the API and the page of extracts.
struct ExtractHandler: RouteHandler {
    let context: RouteContext

    fileprivate func make() async throws -> Response {
        try requireNoQuery()
        return try await download(
            call.body.collect(limitBytes: ExtractRequest.bytesMax) { try ExtractRequest(json: $0) })
    }

    fileprivate func download(_ request: ExtractRequest) async throws -> Response {
        .bytes(
            try await node.extracts.archive(request, by: caller), mediaType: ZipArchive.mediaType,
            headers: [.contentDisposition: #"attachment; filename="extract.zip""#])
    }

    func decide(_ permit: ExtractPermit) throws -> ExtractPermit {
        let study = try node.studies.study(named: permit.study)
        try node.extractSource.allow(permit.allowed, study, by: caller)
        return ExtractPermit(study: "\(study.id)", allowed: permit.allowed)
    }
}

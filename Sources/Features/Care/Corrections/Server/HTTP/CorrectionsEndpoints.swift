import AccessPolicy
import ConsoleKit
import FHIR
import FHIRAPI
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import NodeSupport
import RecordStore

extension CorrectionsFeature: EndpointProvider {
    /// Not a Codable type, because a patch must keep the digits of its decimals.
    private static let correction = APISchema.object([
        ("action", APISchema.words(Correction.allCases.map(\.rawValue))),
        ("record", APISchema.string), ("version", APISchema.count), ("reason", APISchema.string),
        ("patch?", APISchema.list(patchOperation)), ("patient?", APISchema.string),
    ])
    private static let patchOperation = APISchema.standard(
        "JSON Patch", "https://www.rfc-editor.org/rfc/rfc6902")
    private static let provenance = APISchema.object([("provenance", APISchema.string)])

    package static let endpoints: [Endpoint] =
        [
            // Whoever reads records may be told that one was corrected.
            Endpoint.page(
                "/corrections", name: "corrections", permission: .roles(Permissions.readers),
                summary: "Correction requests, and corrections of what one has read.",
                problems: [404]
            ) { try await CorrectionHandler($0).correctionsPage() },
            Endpoint(
                .post, "/api/v1/corrections", name: "correctRecord",
                permission: .roles(Permissions.authors), traits: [.onRecords],
                documentation: APIOperation(
                    summary: "Corrects a record and keeps the reason (docs/guides/corrections.md).",
                    body: [(APIOperation.json, correction)],
                    answers: [(201, [(APIOperation.json, provenance)])],
                    problems: [404, 409, 410, 412, 413, 422, 429, 503, 507])
            ) { try await CorrectionHandler($0).correctRecord() },
        ]
        + Endpoint.form(
            "/corrections/{type}/{id}/{action}", name: "correctionForm",
            permission: .roles(Permissions.authors),
            summary: "Amends a record (amend), retracts it (error) or reassigns it (move)."
        ) { try await CorrectionHandler($0).correctionForm() }
        + Endpoint.form(
            "/corrections/{type}/{id}/request", name: "requestCorrection",
            permission: .roles([.patient, .guardian]),
            summary: "A patient's request to correct a record."
        ) { try await CorrectionHandler($0).requestCorrection() }
        + Endpoint.form(
            "/corrections/requests/{id}", name: "answerCorrection",
            permission: .roles(Permissions.authors), summary: "Answers a correction request."
        ) { try await CorrectionHandler($0).answerCorrection() }
}

/// Answers one request about corrections.
struct CorrectionHandler: RouteHandler {
    let context: RouteContext

    /// Room for a patch that replaces a long note.
    private static let correctionBytesMax = 1 << 20

    /// POST /api/v1/corrections
    fileprivate func correctRecord() async throws -> Response {
        try requireNoQuery()
        let body = try await call.body.collect(limitBytes: Self.correctionBytesMax) {
            try? JSONDocument(parsing: $0).root
        }
        guard let body, let correction = body["action"]?.string.flatMap(Correction.init),
            case .relative(let type, let id, nil) = ReferenceTarget(body["record"]?.string ?? ""),
            let version = body["version"]?.numberText.flatMap({ UInt32($0) }),
            let reason = body["reason"]?.string, reason.contains(where: { !$0.isWhitespace })
        else {
            throw NodeError(
                .badRequest, "a correction needs an action, a record, a version and a reason",
                hint: #"{"action":"error","record":"Observation/7f3a","version":1,"reason":"…"}"#)
        }
        let reader = try reader
        let corrector = try await Corrector(correction, type: type, id: id, reader, node)
        try corrector.requireNewest(version)
        let change: Corrector.Change
        switch (correction, body["patch"], body["patient"]?.string) {
        case (.amend, let patch?, nil):
            do {
                let bytes = try JSONPatch(patch).apply(to: corrector.resource, dropsEmptied: true)
                change = .amend(try JSONDocument(parsing: bytes).root)
            } catch let issue as Issue {
                throw NodeError(.unprocessable, issue.diagnostics)
            } catch {
                throw NodeError(.unprocessable, "the patched resource is nested too deeply")
            }
        case (.error, nil, nil): change = .error
        case (.move, nil, let patient?):
            change = .move(to: try await reader.read(type: "Patient", id: patient).row)
        default:
            throw NodeError(
                .badRequest, "amend takes a patch, move a patient, and error neither",
                hint: "patch is a JSON Patch, and patient a Patient's id")
        }
        let provenance = try await corrector.save(
            change, reason: reason, author: try await author())
        return Response.json(
            JSONObject(["provenance": provenance]).bytes, status: .created, isFHIR: false)
    }
}

import ConsoleKit
import FHIR
import FHIRAPI
import FeatureKit
import FoundationEssentials
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import NodeSupport

extension TrialsFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = apiRoutes + [download] + pageRoutes.joined()

    /// A protocol in base64, and the criteria.
    private static let bodyBytesMax = 3 << 20
    private static let clinicians = Permissions.Rule.roles(Screening.clinicians)
    private static let patients = Permissions.Rule.roles([.patient, .guardian])
    private static let problems = [404, 409, 410, 413, 422, 503, 507]

    private static let apiRoutes = [
        route("", "listTrials", .ownPeople, "Published trials, with your invitations.") {
            request, _ in try await request.list()
        },
        route(
            "", "publishTrial", .roles([.researcher]),
            "Publishes a trial's criteria, and its protocol in base64.",
            fields: ["study", "criteria", "exclude", "protocol"]
        ) { request, body in
            guard let file = Base64.decode(try body.text("protocol") ?? ""), !file.isEmpty else {
                throw NodeError(.badRequest, "protocol must be the protocol's file in base64")
            }
            let criteria = TrialCriteria(
                criteria: try body.list("criteria"), exclude: try body.list("exclude"))
            return try await request.report(
                request.node.trials.publish(
                    criteria, file: file, for: body.text("study") ?? "", by: request.caller))
        },
        route("/{id}", "readTrial", .ownPeople, "A trial, with your invitations.") { request, _ in
            try await request.report(request.trial())
        },
        route(
            "/{id}/candidates", "listTrialCandidates", clinicians,
            "Screens this member's patients, and lists the candidates and the invited.",
            query: [
                .init(
                    name: "page", summary: "Of \(Screening.patientsMax) patients.",
                    schema: APISchema.number(1, TrialRequest.pagesMax))
            ]
        ) { request, _ in try await request.candidates(for: request.trial()) },
        route(
            "/{id}/invitations", "inviteToTrial", clinicians, "Invites candidates.",
            fields: ["patients"]
        ) { request, body in
            let ids = try body.list("patients")
            try await request.node.screening.invite(ids, to: request.trial(), request.reader)
            return ["invited": ids]
        },
        route(
            "/{id}/decline", "declineTrial", patients, "Declines an invitation.",
            fields: ["patient"]
        ) { request, body in
            let trial = try await request.trial()
            try await request.decline(trial, for: body.text("patient"))
            return try await request.report(trial)
        },
    ]

    private static let download = Endpoint(
        .get, "/api/v1/trials/{id}/protocol", name: "readTrialProtocol", permission: .ownPeople,
        documentation: APIOperation(
            summary: "A trial's protocol, as the file whose digest is on the ledger.",
            answers: [(200, [(Response.octets, APISchema.binary)])], problems: problems)
    ) { handlers, call in
        let file = try handlers.node.trials.file(
            of: await TrialRequest(handlers, call).trial().study)
        let ending = file.isPDF ? ".pdf" : file.text == nil ? "" : ".txt"
        return .bytes(
            file.bytes, mediaType: Response.octets,
            headers: [.contentDisposition: "attachment; filename=\"protocol\(ending)\""])
    }

    private static let pageRoutes: [[Endpoint]] = [
        page("", "trialsPage", .ownPeople, "Trials, and your invitations.") {
            try await TrialRequest($0, $1).trialsPage()
        },
        page("/{id}", "trialPage", .ownPeople, "A trial's protocol, and your invitation.") {
            try await TrialRequest($0, $1).trialPage()
        },
        Endpoint.form(
            "/publish-trial", name: "trialForm", permission: .roles([.researcher]), traits: [],
            summary: "Publish a trial's criteria and protocol."
        ) { try await TrialRequest($0, $1).publicationForm() },
        page("/{id}/candidates", "trialCandidatesPage", clinicians, "A trial's candidates.") {
            try await TrialRequest($0, $1).candidatesPage()
        },
        [
            .post(
                "/trials/{id}/candidates", name: "trialInviteButton", permission: clinicians,
                summary: "Invite a candidate."
            ) { try await TrialRequest($0, $1).inviteButton() },
            .post(
                "/trials/{id}/decline", name: "trialDeclineButton", permission: patients,
                summary: "Decline an invitation."
            ) { try await TrialRequest($0, $1).declineButton() },
        ],
    ]

    private static func page(
        _ path: String, _ name: String, _ permission: Permissions.Rule, _ summary: String,
        handler: @escaping Endpoint.Handler
    ) -> [Endpoint] {
        [
            Endpoint(
                .get, "/trials" + path, name: name, permission: permission,
                traits: [.page, .onRecords], documentation: .page(summary, problems: problems),
                handler: handler)
        ]
    }

    /// A POST if it has fields, and else a GET.
    private static func route(
        _ path: String, _ name: String, _ permission: Permissions.Rule, _ summary: String,
        query: [APIOperation.Parameter] = [], fields: [String] = [],
        _ handler: @escaping @Sendable (TrialRequest, Body) async throws -> any Encodable
    ) -> Endpoint {
        let json = [(type: APIOperation.json, schema: APISchema.any)]
        let named = fields.isEmpty ? "" : " Fields: \(fields.joined(separator: ", "))."
        return Endpoint(
            fields.isEmpty ? .get : .post, "/api/v1/trials" + path, name: name,
            permission: permission, traits: [.onRecords],
            documentation: APIOperation(
                summary: summary + named, query: query, body: fields.isEmpty ? [] : json,
                answers: [(200, json)], problems: problems)
        ) { handlers, call in
            let answer = try await call.body.collect(limitBytes: bodyBytesMax) { bytes in
                let value = try await handler(TrialRequest(handlers, call), Body(bytes, fields))
                let encoder = JSONEncoder()
                encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
                return [UInt8](try encoder.encode(value))
            }
            return .json(answer, isFHIR: false)
        }
    }
}

/// A request's JSON object. It refuses other fields: a misspelt `exclude` would exclude nobody.
private struct Body: Sendable {
    private var root: JSONView?

    init(_ bytes: [UInt8], _ known: [String]) throws {
        guard !known.isEmpty else { return }
        do { root = try JSONDocument(input: bytes).root } catch {
            throw NodeError(.badRequest, "\(error)")
        }
        guard let root, root.kind == .object,
            root.members.allSatisfy({ known.contains($0.key.string ?? "") })
        else {
            throw NodeError(
                .badRequest,
                "the body must be a JSON object with only " + known.joined(separator: ", "))
        }
    }

    func list(_ name: String) throws -> [String] {
        try (root?.items(name) ?? []).filter { $0.kind != .null }.map { value in
            guard let text = value.string ?? value.numberText else {
                throw NodeError(.badRequest, "\(name) must be text")
            }
            return text
        }
    }

    func text(_ name: String) throws -> String? {
        let values = try list(name)
        guard values.count <= 1 else { throw NodeError(.badRequest, "\(name) takes one value") }
        return values.first
    }
}

package import CairnKit
import Studies
import StudiesContract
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
        ) { try await ExtractHandler($0).extractsPage() }.translatedForPatients,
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

extension ExtractHandler {
    /// GET /studies/{id}/extracts
    func extractsPage() async throws -> Response {
        let caller = try caller
        let study = try node.studies.study(named: call.argument(0))
        let downloads = study.researcher == caller.person && study.status == .active
        let refusals = downloads ? try await node.extracts.refusals(of: study) : []
        let own = try await permitSection(study, caller)
        return await page(title: localized("Extracts: \(study.title)")) { html in
            html.paragraph(
                localized(
                    """
                    An extract is a set of tables about the patients who take part. It has \
                    pseudonyms and shifted dates, and no names, addresses or notes.
                    """), style: "lead")
            html.paragraph(
                localized(
                    """
                    Unlike counts, its rows have no noise. Somebody who knows much about a \
                    patient might recognise them, so each member decides whether to allow \
                    extracts.
                    """),
                style: "quiet")
            own?(&html)
            if downloads { html.downloads(study, refusals) }
            html.element("p") {
                $0.element("a", [("href", "/studies/\(study.id)")], localized("The study"))
            }
        }
    }

    /// POST /studies/{id}/extracts
    func permitButton() async throws -> Response {
        let isAllowed = try await FormValues(call)["allowed"] == "true"
        let permit = try decide(ExtractPermit(study: call.argument(0), allowed: isAllowed))
        return .saved(next: "/studies/\(permit.study)/extracts")
    }

    /// What this member decided; `nil` unless it approved the study.
    private func permitSection(_ study: Study, _ caller: Caller) async throws -> PageSection? {
        guard study.approvers.contains(caller.member) else { return nil }
        let member = try node.studies.name(of: caller.member)
        let permit = try node.extractSource.permits.permit(of: study.id)
        let isAllowed = permit?.isAllowed == true
        let decides = !ExtractsFeature.officers.isDisjoint(with: caller.roles)
        var officer = localized("an officer")
        if decides, let id = permit.flatMap({ Identifier(hex: $0.officer) }) {
            officer = await name(of: id, isOwn: false) ?? officer
        }
        return { html in
            html.section(member, id: "permit") { html in
                html.element("p") { html in
                    let state =
                        isAllowed
                        ? localized("Extracts are allowed.")
                        : localized("Extracts are not allowed.")
                    html.element("strong", state + " ")
                    guard let permit else { return }
                    let time = Local.minute(Int64(clamping: permit.atMs))
                    html.text(localized("Decided by \(officer) on \(time)."))
                }
                guard decides else { return }
                html.element("div", [("class", "buttons")]) {
                    $0.postButton(
                        isAllowed ? "Stop extracts" : "Allow extracts",
                        action: "/studies/\(study.id)/extracts",
                        values: ["allowed": "\(!isAllowed)"], isPrimary: !isAllowed)
                }
            }
        }
    }
}

extension HTML {
    fileprivate mutating func downloads(
        _ study: Study, _ refusals: [(name: String, answer: NodeError?)]
    ) {
        let members = refusals.map { name, refusal in
            let words = refusal.map { $0.code == .forbidden ? "Not allowed" : "No answer" }
            return WorkItem(name, path: nil, badge: words ?? "Allowed")
        }
        section("Download", id: "download") { html in
            html.worklist(members, empty: "")
            guard refusals.contains(where: { $0.answer == nil }) else {
                return html.element(
                    "p", "Ask the members' privacy officers to allow extracts for this study.")
            }
            html.element("p", [("class", "buttons")]) { html in
                let path = "/studies/\(study.id)/extract.zip"
                html.linkButton("Download CSV", path, isPrimary: true)
                html.linkButton("Download NDJSON", path + "?format=ndjson")
            }
            html.paragraph("Each download appears in the patients' access logs.", style: "quiet")
        }
    }
}

package import CairnKit

extension ConsentFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = [
        .page(
            "/patients/{id}/consents", name: "patientConsents", permission: anyRole,
            summary: "A patient's consents and objections.", problems: [404, 410, 429, 503, 507]
        ) { try await ConsentHandler($0).patientPage() }.translated,
        Endpoint(
            .get, "/api/v1/consents", name: "consents", permission: anyRole, traits: [.onRecords],
            documentation: .one(
                "A patient's current and future consents and objections as FHIR Consents; for the "
                    + "patient, guardians and staff.", APIOperation.json,
                APISchema.object([("consents", APISchema.list(APISchema.named("Resource")))]),
                query: [
                    .init(
                        name: "subject", summary: "The patient's id.", schema: APISchema.string,
                        isRequired: true)
                ], problems: [404, 410])
        ) { try await ConsentHandler($0).list() },
        Endpoint(
            .post, "/api/v1/consents", name: "prepareConsent", permission: anyRole,
            traits: [.onRecords], documentation: preparing("a FHIR Consent")
        ) { try await ConsentHandler($0).prepare(isDuty: false) },
        .json(
            DutyList.route, name: "duties", permission: .roles([.privacyOfficer]),
            traits: [.onRecords],
            summary: "The legal duties on this member's records, with their statutes."
        ) { try ConsentHandler($0).duties() },
        Endpoint(
            .post, "/api/v1/duties", name: "prepareDuty", permission: .roles([.privacyOfficer]),
            traits: [.onRecords],
            documentation: preparing(
                "a legal duty, given as a FHIR Consent",
                query: [
                    .init(
                        name: "statute", summary: "The statute's code.",
                        schema: APISchema.pattern("^[a-z0-9-]{1,64}$"), isRequired: true)
                ])
        ) { try await ConsentHandler($0).prepare(isDuty: true) },
    ]

    /// The records say for whom a caller speaks.
    private static let anyRole = Permissions.Rule.roles(Set(Role.allCases))

    private static func preparing(_ what: String, query: [APIOperation.Parameter] = [])
        -> APIOperation
    {
        APIOperation(
            summary: "Stores the terms of \(what). It takes effect once `command` is submitted in "
                + "a transaction of the basis contract (docs/guides/consent.md).",
            query: query, body: [(APIOperation.json, APISchema.named("Resource"))],
            answers: [(201, [(APIOperation.json, APISchema.of(PreparedConsent.self))])],
            problems: [404, 410, 413, 422])
    }
}

extension ConsentFeature: PageContributor {
    package static let assets = [
        "consents.js": Asset.File(PackageResources.consents_js, Asset.script)
    ]
}

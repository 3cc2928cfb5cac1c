package import CairnKit

extension ErasureFeature: EndpointProvider {
    package static let endpoints = routes + pages

    private static let routes: [Endpoint] = [
        .json(
            ErasureRoutes.list, name: "erasures", permission: anyRole,
            summary: "Open erasures, legal holds and the retention schedule."
        ) { try ErasureHandler($0).erasures() },
        .json(
            ErasureRoutes.scope, name: "erasureScope",
            permission: .roles(Permissions.authors.union([.administrator, .privacyOfficer])),
            traits: [.onRecords], summary: "The records that an erasure would cover.",
            query: [
                ("record", "Type/id, or a record's id."),
                ("subject", "A patient's id; selects all their records."),
                ("ground", "Fail if anything blocks erasure on this ground."),
            ].map { APIOperation.Parameter(name: $0, summary: $1, schema: APISchema.string) },
            problems: [404, 409, 410, 503]
        ) { try await ErasureHandler($0).erasureScope() },
        .json(
            ErasureRoutes.one, name: "erasure", permission: anyRole, summary: "One erasure.",
            problems: [404]
        ) { try ErasureHandler($0).erasure() },
        Endpoint(
            .get, "/api/v1/erasures/{id}/certificate", name: "erasureCertificate",
            permission: anyRole,
            documentation: .one(
                "The certificate of a completed erasure (docs/guides/erasure.md).", Response.octets,
                APISchema.binary, problems: [404, 409, 410, 503])
        ) { try await ErasureHandler($0).erasureCertificate() },
        .json(
            ErasureRoutes.outcome, name: "erasureOutcome", permission: .roles(reviewers),
            traits: [.onRecords],
            summary: "The receipts for an erasure and its follow-ups, and what remains with whom.",
            problems: [404, 409, 503]
        ) { try await ErasureHandler($0).erasureOutcome() },
        Endpoint(
            .get, "/api/v1/erasures/{id}/absence", name: "erasureAbsence", permission: .open,
            documentation: .one(
                "A freshly signed statement of what remains on this node of a certificate's "
                    + "records.",
                Response.octets, APISchema.binary,
                query: [
                    .init(
                        name: "nonce",
                        summary: "Included in the signed response to prevent replay.",
                        schema: APISchema.id, isRequired: true)
                ], problems: [404, 429])
        ) { try await ErasureHandler($0).erasureAbsence() },
    ]

    private static let anyRole = Permissions.Rule.roles(Set(Role.allCases))
    private static let reviewers: Set<Role> = [.privacyOfficer, .administrator]

    private static let pages: [Endpoint] =
        [
            .page(
                "/erasures", name: "erasuresPage",
                permission: .roles(reviewers.union([.patient, .guardian])),
                summary: "Erasure requests that one decides or has made.", problems: [404]
            ) { try await ErasureHandler($0).erasuresPage() }.translatedForPatients
        ]
        + Endpoint.form(
            "/erasures/{id}", name: "erasurePage",
            permission: .roles(reviewers.union([.patient, .guardian])),
            summary: "One erasure request; prepares a decision or an appeal for signing."
        ) { try await ErasureHandler($0).erasurePage() }.translatedForPatients
        + Endpoint.form(
            "/patients/{id}/erasure", name: "requestErasure",
            permission: .roles([.patient, .guardian]),
            summary: "Prepares a patient's erasure request for signing."
        ) { try await ErasureHandler($0).requestErasure() }.translatedForPatients

    package static let schemas = [
        APISchema.component(ErasureList.self), APISchema.component(ErasureScope.self),
        APISchema.component(ListedErasure.self), APISchema.component(ErasureOutcome.self),
        APISchema.component(LegalHold.self),
    ]
}

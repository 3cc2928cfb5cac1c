import ConsoleKit
import FHIRAPI
package import HTTPKit
import HTTPTypes

extension PatientIdentityFeature: EndpointProvider {
    /// Whoever may write a Patient may decide about its links.
    private static let staff = Permissions.Rule.roles(Permissions.authors)

    package static let endpoints: [Endpoint] =
        [
            Endpoint.fhirOperation(
                .post, "/fhir/Patient/$match", name: "matchPatient",
                summary: "The Patients that may be a given person, with a score and a grade."
            ) { try await $0.match($1, body: $2) },
            Endpoint(
                .get, "/api/v1/patient-links", name: "patientLinkQueue", permission: staff,
                traits: .onRecords, documentation: .patientLinkQueue
            ) { try await $0.linkQueue($1) },
            Endpoint(
                .post, "/api/v1/patient-links", name: "decidePatientLink", permission: staff,
                traits: .onRecords, documentation: .decidePatientLink
            ) { try await $0.decideLink($1) },
            Endpoint(
                .get, "/api/v1/patient-links/{id}", name: "patientLinks", permission: staff,
                traits: .onRecords, documentation: .patientLinks
            ) {
                try $0.requireNoQuery($1)
                return try await $0.linkList(of: $1.argument(0), $1)
            },
            Endpoint(
                .get, "/identity", name: "identityQueuePage", permission: staff,
                traits: [.page, .onRecords], documentation: .page("The identity review queue.")
            ) { try await $0.queuePage($1) },
            Endpoint(
                .get, "/identity/{id}/{other}", name: "identityReviewPage", permission: staff,
                traits: [.page, .onRecords],
                documentation: .page("Two Patients side by side.", problems: [404, 410])
            ) { try await $0.reviewPage($1) },
            Endpoint.post(
                "/identity/{id}/{other}", name: "identityReviewSubmit", permission: staff,
                summary: "Links, merges or unlinks two Patients."
            ) { try await $0.submitReview($1) },
        ]
        + Endpoint.form(
            "/patients/{id}/links", name: "patientLinksPage", permission: staff,
            summary: "A patient's linked records, and a form to compare another Patient."
        ) { try await $0.linksPage($1) }
}

extension APIOperation {
    private static let patient = APISchema.object([
        ("id", APISchema.string), ("record", APISchema.id), ("name", APISchema.string),
        ("birth_date?", APISchema.string), ("member", APISchema.id),
        ("member_name", APISchema.string),
    ])

    private static let linkList = APISchema.object([
        (
            "links",
            APISchema.list(APISchema.object([("patient", patient), ("basis", APISchema.string)]))
        )
    ])

    fileprivate static let patientLinkQueue = one(
        "Pairs of Patients that may be one person, the likeliest first.", json,
        APISchema.object([
            (
                "pairs",
                APISchema.list(
                    APISchema.object([
                        ("patient", patient), ("other", patient), ("grade", APISchema.string),
                        ("score", APISchema.anything), ("may_be_twins", APISchema.flag),
                    ]))
            ), ("more", APISchema.flag), ("complete", APISchema.flag),
        ]),
        query: [
            Parameter(
                name: "count", summary: "The most pairs to return (default: 50).",
                schema: APISchema.number(1, Handlers.pairsMax)),
            Parameter(
                name: "offset", summary: "How many pairs to skip.",
                schema: APISchema.number(0, Handlers.offsetMax)),
        ])

    fileprivate static let patientLinks = one(
        "The Patients that are linked to one, or were unlinked from it.", json, linkList,
        problems: [404, 410])

    fileprivate static let decidePatientLink = APIOperation(
        summary: "Links, merges or unlinks two Patients. A merge replaces patient with other.",
        body: [
            (
                json,
                APISchema.object([
                    ("action", APISchema.pattern("^(link|merge|unlink)$")),
                    ("patient", APISchema.string), ("other", APISchema.string),
                ])
            )
        ], answers: [(200, [(json, linkList)])], problems: [404, 409, 410, 412, 413, 415, 422])
}

package import CairnKit

extension PatientIdentityFeature: EndpointProvider {
    /// Whoever may write a Patient may decide about its links.
    private static let staff = Permissions.Rule.roles(Permissions.authors)

    package static let endpoints = routes + linksPage

    private static let routes: [Endpoint] = [
        Endpoint.fhirOperation(
            .post, "/fhir/Patient/$match", name: "matchPatient",
            summary: "The Patients that may be a given person, with a score and a grade."
        ) { try await IdentityHandler(RouteContext($0, $1)).match(body: $2) },
        .json(
            LinkAPI.queue, name: "patientLinkQueue", permission: staff, traits: .onRecords,
            summary: "Pairs of Patients that may be one person, the likeliest first.",
            query: [
                .init(
                    name: "count", summary: "The most pairs to return (default: 50).",
                    schema: APISchema.number(1, IdentityHandler.pairsMax)),
                .init(
                    name: "offset", summary: "How many pairs to skip.",
                    schema: APISchema.number(0, IdentityHandler.offsetMax)),
            ]
        ) { try await IdentityHandler($0).linkQueue() },
        Endpoint(
            LinkAPI.decide, name: "decidePatientLink", permission: staff, traits: .onRecords,
            documentation: .json(
                "Links, merges or unlinks two Patients. A merge replaces patient with other.",
                LinkAPI.decide, problems: [404, 409, 410, 412, 415, 422])
        ) { try .json(encoding: await IdentityHandler($0).decide()) },
        .json(
            LinkAPI.links, name: "patientLinks", permission: staff, traits: .onRecords,
            summary: "The Patients that are linked to one, or were unlinked from it.",
            problems: [404, 410]
        ) { try await IdentityHandler($0).links(of: $0.call.argument(0)) },
        .page(
            "/identity", name: "identityQueuePage", permission: staff,
            summary: "The identity review queue.", problems: [404]
        ) { try await IdentityHandler($0).queuePage() },
        .page(
            "/identity/{id}/{other}", name: "identityReviewPage", permission: staff,
            summary: "Two Patients side by side.", problems: [404, 410]
        ) { try await IdentityHandler($0).reviewPage() },
        Endpoint.post(
            "/identity/{id}/{other}", name: "identityReviewSubmit", permission: staff,
            summary: "Links, merges or unlinks two Patients."
        ) { try await IdentityHandler($0).submitReview() },
    ]

    private static let linksPage = Endpoint.form(
        "/identity/{id}", name: "patientLinksPage", permission: staff,
        summary: "A patient's linked records, and a form to compare another Patient."
    ) { try await IdentityHandler($0).linksPage() }
}

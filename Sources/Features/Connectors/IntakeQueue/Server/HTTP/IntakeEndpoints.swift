package import CairnKit

extension IntakeQueueFeature: EndpointProvider {
    private static let staff = Permissions.Rule.roles(Permissions.authors)
    private static let file = [("*/*", APISchema.binary)]
    private static let writeProblems = [404, 409, 410, 412, 415, 422]

    package static let endpoints = imports + queue + pages

    private static let imports: [Endpoint] = [
        Endpoint(
            .post, "/api/v1/imports", name: "importFile", permission: staff, traits: .onRecords,
            documentation: APIOperation(
                summary:
                    "Imports a file, such as HL7 v2, DICOM or CSV, and files it with its patients.",
                query: [
                    text("format", "The importer to use (default: recognised by content)."),
                    text("patient", "The id of the Patient, in place of matching."),
                    text("option", "A setting of the importer as NAME=VALUE. May be repeated."),
                    .init(name: "dry_run", summary: "Store nothing.", schema: APISchema.flag),
                ],
                headers: [text("Cairn-Source", "The file's name, percent-encoded.")], body: file,
                answers: [(200, [(APIOperation.json, APISchema.of(FileReport.self))])],
                problems: writeProblems + [413])
        ) { try await IntakeHandler($0).importFile() },
        Endpoint(
            .post, "/api/v1/imports/format", name: "importFormat", permission: staff,
            documentation: APIOperation(
                summary:
                    "The importer for a file, by its first 8 KiB. Without one, format is absent.",
                body: file, bodyIsRequired: false,
                answers: [(200, [(APIOperation.json, APISchema.of(FileFormat.self))])],
                problems: [413])
        ) { try await IntakeHandler($0).importFormat() },
    ]

    private static let queue: [Endpoint] = [
        .json(
            IntakeRoutes.queue, name: "intakeQueue", permission: staff, traits: .onRecords,
            summary: "Imports that wait for staff, the oldest first.",
            query: [
                .init(
                    name: "count", summary: "The most items to return (default: 100).",
                    schema: APISchema.number(1, IntakeHandler.itemsMax))
            ]
        ) { try await IntakeHandler($0).queue() },
        .json(
            IntakeRoutes.item, name: "intakeItem", permission: staff, traits: .onRecords,
            summary: "An item of the intake queue.", problems: [404, 410]
        ) { QueueEntry(try await IntakeHandler($0).item()) },
        Endpoint(
            .get, "/api/v1/intake/{id}/content", name: "intakeContent", permission: staff,
            traits: .onRecords,
            documentation: .one(
                "What a replay would read: the original, or its last correction.",
                "application/octet-stream", APISchema.binary, problems: [404, 410])
        ) { try await IntakeHandler($0).content() },
        Endpoint(
            IntakeRoutes.replay, name: "replayIntakeItem", permission: staff, traits: .onRecords,
            documentation: .json(
                "Imports an item again: for a chosen or new patient, or with content in base64.",
                IntakeRoutes.replay, problems: writeProblems)
        ) { try await IntakeHandler($0).json(IntakeHandler.replay) },
        Endpoint(
            IntakeRoutes.discard, name: "discardIntakeItem", permission: staff, traits: .onRecords,
            documentation: .json(
                "Takes an item out of the queue. It stays on record with the reason.",
                IntakeRoutes.discard, problems: writeProblems)
        ) { try await IntakeHandler($0).json(IntakeHandler.discard) },
    ]

    private static let pages: [Endpoint] =
        [
            .page(
                "/intake", name: "intakeQueuePage", permission: staff, summary: "The intake queue.",
                problems: [404]
            ) { try await IntakeHandler($0).queuePage() }
        ]
        + Endpoint.form(
            "/intake/{id}", name: "intakeItemPage", permission: staff,
            summary: "An item of the intake queue, with a form to correct and replay it."
        ) { try await IntakeHandler($0).itemPage() }
        + Endpoint.form(
            "/intake/{id}/discard", name: "intakeDiscardPage", permission: staff,
            summary: "A form to discard an item of the intake queue."
        ) { try await IntakeHandler($0).discardPage() }

    private static func text(_ name: String, _ summary: String) -> APIOperation.Parameter {
        .init(name: name, summary: summary, schema: APISchema.string)
    }
}

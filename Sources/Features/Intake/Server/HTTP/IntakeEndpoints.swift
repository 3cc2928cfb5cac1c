import ConsoleKit
package import HTTPKit
import HTTPTypes

extension IntakeFeature: EndpointProvider {
    private static let staff = Permissions.Rule.roles(Permissions.authors)

    package static let endpoints: [Endpoint] =
        [
            Endpoint(
                .post, "/api/v1/imports", name: "importFile", permission: staff, traits: .onRecords,
                documentation: .importFile
            ) { try await $0.importFile($1) },
            Endpoint(
                .post, "/api/v1/imports/format", name: "importFormat", permission: staff,
                documentation: .importFormat
            ) { try await $0.importFormat($1) },
            Endpoint(
                .get, "/api/v1/intake", name: "intakeQueue", permission: staff, traits: .onRecords,
                documentation: .intakeQueue
            ) { try await $0.intakeQueue($1) },
            Endpoint(
                .get, "/api/v1/intake/{id}", name: "intakeItem", permission: staff,
                traits: .onRecords, documentation: .intakeItem
            ) { try await $0.intakeItem($1) },
            Endpoint(
                .get, "/api/v1/intake/{id}/content", name: "intakeContent", permission: staff,
                traits: .onRecords, documentation: .intakeContent
            ) { try await $0.intakeContent($1) },
            Endpoint(
                .post, "/api/v1/intake/{id}/replay", name: "replayIntakeItem", permission: staff,
                traits: .onRecords, documentation: .replayIntakeItem
            ) { try await $0.replayIntakeItem($1) },
            Endpoint(
                .post, "/api/v1/intake/{id}/discard", name: "discardIntakeItem", permission: staff,
                traits: .onRecords, documentation: .discardIntakeItem
            ) { try await $0.discardIntakeItem($1) },
            Endpoint(
                .get, "/intake", name: "intakeQueuePage", permission: staff,
                traits: [.page, .onRecords], documentation: .page("The intake queue.")
            ) { try await $0.intakeQueuePage($1) },
        ]
        + Endpoint.form(
            "/intake/{id}", name: "intakeItemPage", permission: staff,
            summary: "An item of the intake queue, with a form to correct and replay it."
        ) { try await $0.intakeItemPage($1) }
        + Endpoint.form(
            "/intake/{id}/discard", name: "intakeDiscardPage", permission: staff,
            summary: "A form to discard an item of the intake queue."
        ) { try await $0.intakeDiscardPage($1) }
}

extension APIOperation {
    private static let outcome: [(String, JSONTree)] = [
        ("status", APISchema.pattern("^(stored|duplicate|queued|failed)$")),
        ("patient?", APISchema.string), ("created_patient?", APISchema.flag),
        ("provenance?", APISchema.string), ("queue_id?", APISchema.string),
        ("reason?", APISchema.string), ("warnings?", APISchema.list(APISchema.string)),
    ]

    private static let item = APISchema.object([
        ("id", APISchema.string), ("status", APISchema.pattern("^(waiting|stored|discarded)$")),
        ("format", APISchema.string), ("title?", APISchema.string), ("source?", APISchema.string),
        ("received", APISchema.string), ("reason?", APISchema.string),
        ("corrected", APISchema.flag), ("patient?", APISchema.string),
        ("record", APISchema.string),
    ])

    private static let file = [("*/*", APISchema.binary)]
    private static let writeProblems = [404, 409, 410, 412, 413, 415, 422]

    private static func text(_ name: String, _ summary: String) -> Parameter {
        Parameter(name: name, summary: summary, schema: APISchema.string)
    }

    private static let report = APISchema.object(
        [("format", APISchema.string), ("dry_run", APISchema.flag)]
            + [
                "stored", "duplicates", "queued", "failed", "created", "updated",
                "patients_created",
            ]
            .map { ($0, APISchema.integer) }
            + [
                (
                    "items",
                    APISchema.list(APISchema.object([("place?", APISchema.string)] + outcome))
                )
            ]
    )

    fileprivate static let importFile = APIOperation(
        summary: "Imports a file, such as HL7 v2, DICOM or CSV, and files it with its patients.",
        query: [
            text("format", "The importer to use (default: recognised by content)."),
            text("patient", "The id of the Patient, in place of matching."),
            text("option", "A setting of the importer as NAME=VALUE. May be repeated."),
            Parameter(name: "dry_run", summary: "Store nothing.", schema: APISchema.flag),
        ],
        headers: [text("Cairn-Source", "The file's name, percent-encoded.")], body: file,
        answers: [(200, [(json, report)])], problems: writeProblems)

    fileprivate static let importFormat = APIOperation(
        summary: "The importer for a file, by its first 8 KiB. Without one, format is absent.",
        body: file, bodyIsRequired: false,
        answers: [
            (
                200,
                [
                    (
                        json,
                        APISchema.object([
                            ("format?", APISchema.string), ("bytes_max", APISchema.integer),
                        ])
                    )
                ]
            )
        ], problems: [413])

    fileprivate static let intakeQueue = one(
        "Imports that wait for staff, the oldest first.", json,
        APISchema.object([("items", APISchema.list(item)), ("more", APISchema.flag)]),
        query: [
            Parameter(
                name: "count", summary: "The most items to return (default: 100).",
                schema: APISchema.number(1, Handlers.intakeItemsMax))
        ])

    fileprivate static let intakeItem = one(
        "An item of the intake queue.", json, item, problems: [404, 410])

    fileprivate static let intakeContent = one(
        "What a replay would read: the original, or its last correction.",
        "application/octet-stream", APISchema.binary, problems: [404, 410])

    fileprivate static let replayIntakeItem = APIOperation(
        summary: "Imports an item again: for a chosen or new patient, or with content in base64.",
        body: [
            (
                json,
                APISchema.object([
                    ("patient?", APISchema.string), ("new_patient?", APISchema.flag),
                    ("content?", APISchema.string),
                ])
            )
        ], answers: [(200, [(json, APISchema.object(outcome))])], problems: writeProblems)

    fileprivate static let discardIntakeItem = APIOperation(
        summary: "Takes an item out of the queue. It stays on record with the reason.",
        body: [
            (
                json,
                APISchema.object([("reason", APISchema.string), ("patient?", APISchema.string)])
            )
        ],
        answers: [(200, [(json, item)])], problems: writeProblems)
}

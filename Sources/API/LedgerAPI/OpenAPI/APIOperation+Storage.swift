import HTTPKit

extension APIOperation {
    static var storage: APIOperation {
        one(
            "This node's storage backends and scrub status.", json,
            APISchema.named("Storage"))
    }

    static var scrub: APIOperation {
        one(
            "Starts a scrub of all fragments; GET /api/v1/storage reports progress.", json,
            APISchema.object([("beganMs", APISchema.integer)]), status: 202)
    }

    static var storagePlaces: APIOperation {
        one(
            "Where the encrypted fragments of a record or patient are stored.", json,
            APISchema.named("Places"),
            query: [
                Parameter(
                    name: "record", summary: "Type/id, or a record's id.",
                    schema: APISchema.string),
                Parameter(
                    name: "subject", summary: "A patient's id.", schema: APISchema.string),
            ],
            problems: [404, 409, 410, 503])
    }
}

extension APISchema {
    /// The schemas of the storage endpoints.
    static let storing: [(String, JSONTree)] = [
        (
            "Storage",
            object([
                ("fragments", integer), ("needed", integer),
                (
                    "providers",
                    list(
                        object([
                            ("name", string), ("kind", pattern("^(folder|bucket|node)$")),
                            ("jurisdiction?", string),
                            ("state", pattern("^(there|away|draining|drained)$")),
                            ("wrong", integer), ("missing", integer), ("failures", integer),
                            ("problem?", string),
                        ]))
                ),
                ("fileProblem?", string), ("problem?", string),
                ("draining?", object([("percent", integer), ("moved", integer)])),
                ("scrub?", named("Scrub")), ("lastScrub?", named("Scrub")),
            ])
        ),
        (
            "Scrub",
            object([
                ("beganMs", integer), ("endedMs?", integer), ("asked", flag),
                ("percent", integer), ("whole", flag), ("fragments", integer),
                ("missing", integer), ("rotten", integer), ("misplaced", integer),
                ("mended", integer), ("unseen", integer),
                (
                    "findings",
                    list(
                        object([
                            ("kind", pattern("^(missing|rotten|misplaced)$")),
                            ("provider", string), ("fragment", digest), ("mended", flag),
                        ]))
                ),
            ])
        ),
        (
            "Places",
            object([
                ("records", integer), ("versions", integer), ("packs", integer),
                ("keys", object([("member", id), ("jurisdiction?", string)])),
                (
                    "members",
                    list(
                        object([
                            ("member", id), ("has", pattern("^(copies|keys|token index)$")),
                            ("jurisdiction?", string),
                        ]))
                ),
                (
                    "providers",
                    list(
                        object([
                            ("name", string), ("kind", pattern("^(folder|bucket|node)$")),
                            ("jurisdiction?", string), ("fragments", integer),
                            ("bytes", integer),
                        ]))
                ),
            ])
        ),
    ]
}

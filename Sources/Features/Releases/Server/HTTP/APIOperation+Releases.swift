import HTTPKit

extension APIOperation {
    private static let release = APISchema.object([
        ("text", APISchema.string), ("id", APISchema.digest),
        ("standing", APISchema.pattern("^(pending|approved|refused|expired|given)$")),
        ("awaitsYou", APISchema.flag), ("file?", APISchema.string), ("person", APISchema.id),
        ("member", APISchema.id), ("holder", APISchema.id), ("purpose", APISchema.string),
        ("sinceMs", APISchema.integer), ("untilMs", APISchema.integer),
        (
            "answers",
            APISchema.list(
                APISchema.object([
                    ("person", APISchema.id), ("says", APISchema.pattern("^(yes|no)$")),
                    ("reason?", APISchema.string),
                ]))
        ),
    ])

    static var askedFiles: APIOperation {
        page("Files that several people must agree to hand out.", problems: [429, 503, 507])
    }

    static var releases: APIOperation {
        one(
            "Files that the caller asked for, and those that they are asked about.", json,
            APISchema.object([("releases", APISchema.list(release))]))
    }

    static var askRelease: APIOperation {
        APIOperation(
            summary: "Keeps what somebody is about to ask for; they ask with a transaction of "
                + "the contract release that names `terms` (docs/guides/releases.md).",
            body: [
                (
                    json,
                    APISchema.object([
                        ("record", APISchema.string), ("card", APISchema.string),
                    ])
                )
            ],
            answers: [
                (
                    201,
                    [
                        (
                            json,
                            APISchema.object([
                                ("terms", APISchema.digest), ("holder", APISchema.id),
                            ])
                        )
                    ]
                )
            ], problems: [413, 429, 503, 507])
    }

    static var openRelease: APIOperation {
        one(
            "The file that all agreed to hand out, once, sealed to who asked for it.",
            "application/vnd.cairn.sealed", APISchema.binary,
            problems: [404, 409, 410, 413, 429, 503, 507])
    }
}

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
        page(
            "File release requests, which several people must approve.", problems: [429, 503, 507])
    }

    static var releases: APIOperation {
        one(
            "Release requests made by the caller or addressed to them.", json,
            APISchema.object([("releases", APISchema.list(release))]))
    }

    static var askRelease: APIOperation {
        APIOperation(
            summary:
                "Stores the terms of a release request. Submit the request as a transaction of "
                + "the release contract that references `terms` (docs/guides/releases.md).",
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
            "The approved file, encrypted to the requester. It can be fetched once.",
            "application/vnd.cairn.sealed", APISchema.binary,
            problems: [404, 409, 410, 413, 429, 503, 507])
    }
}

import HTTPKit

extension APIOperation {
    private static let classes = APISchema.list(APISchema.string)

    private static let relabelled = APISchema.object([
        ("record", APISchema.string), ("from", classes), ("to", classes),
    ])

    private static let change = APISchema.object([
        ("version", APISchema.integer), ("atMs", APISchema.integer), ("person", APISchema.id),
        ("transaction", APISchema.digest), ("from?", classes), ("to", classes),
    ])

    static var relabel: APIOperation {
        APIOperation(
            summary: "Sets the sensitivity labels of one record, or relabels a batch of "
                + "patients; `last` is returned while more remain "
                + "(docs/guides/sensitivity.md).",
            body: [
                (
                    json,
                    APISchema.object([
                        ("record?", APISchema.string), ("classes?", classes),
                        ("after?", APISchema.string),
                    ])
                )
            ],
            answers: [
                (
                    200,
                    [
                        (
                            json,
                            APISchema.object([
                                ("relabelled", APISchema.list(relabelled)),
                                ("last?", APISchema.id),
                            ])
                        )
                    ]
                )
            ], problems: [404, 409, 410, 413, 422, 429, 503, 507])
    }

    static var labels: APIOperation {
        one(
            "The history of a record's sensitivity labels, newest first.", json,
            APISchema.object([("labels", APISchema.list(change))]),
            problems: [404, 410, 429, 503, 507])
    }
}

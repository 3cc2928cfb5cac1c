import HTTPKit

extension APIOperation {
    private static let classes = APISchema.list(APISchema.string)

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
            answers: [(200, [(json, APISchema.of(Relabelling.self))])],
            problems: [404, 409, 410, 413, 422, 429, 503, 507])
    }

    static var labels: APIOperation {
        one(
            "The history of a record's sensitivity labels, newest first.", json,
            APISchema.of(LabelHistory.self),
            problems: [404, 410, 429, 503, 507])
    }
}

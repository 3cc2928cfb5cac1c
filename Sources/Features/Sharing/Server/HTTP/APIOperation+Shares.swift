import HTTPKit

extension APIOperation {
    static var shares: APIOperation {
        one(
            "This member's outgoing and incoming shares.", json,
            APISchema.named("Shares"))
    }

    static var prepareShare: APIOperation {
        one(
            "Stores the terms of a share. It takes effect with a transaction of the sharing "
                + "contract that references them (docs/guides/sharing.md).",
            json,
            APISchema.named("PreparedShare"),
            status: 201,
            query: [
                Parameter(
                    name: "subject", summary: "The patient's id.", schema: APISchema.string,
                    isRequired: true),
                Parameter(
                    name: "record",
                    summary:
                        "Type/id or a record's id; repeat for each record. If omitted, all of the "
                        + "patient's records, including future ones.",
                    schema: APISchema.string),
            ],
            problems: [404, 410, 413, 422, 503, 507])
    }
}

extension APISchema {
    /// Those of `APIOperation.shares`.
    static let shares: [(String, JSONTree)] = [
        (
            "Shares",
            object([
                (
                    "shares",
                    list(
                        object([
                            ("id", digest), ("custodian", id), ("grantee", id),
                            ("standing", pattern("^(open|over|purged)$")), ("purpose", string),
                            ("subject?", string), ("opener", id), ("sinceMs", integer),
                            ("untilMs?", integer), ("endedBy?", id), ("endedBecause?", string),
                            ("endedMs?", integer), ("receipt?", digest), ("purgedMs?", integer),
                        ]))
                )
            ])
        ),
        (
            "PreparedShare",
            object([
                ("handles", list(id)), ("terms", digest), ("subject", string),
                ("records", integer),
            ])
        ),
    ]
}

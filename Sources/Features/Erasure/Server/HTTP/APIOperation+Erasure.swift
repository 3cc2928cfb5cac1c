import HTTPKit

extension APIOperation {
    private static let octets = "application/octet-stream"

    private static func text(_ name: String, _ summary: String) -> Parameter {
        Parameter(name: name, summary: summary, schema: APISchema.string)
    }

    static var erasures: APIOperation {
        one(
            "Erasures that are open, legal holds, and how long records are kept.", json,
            APISchema.named("Erasures"))
    }

    static var erasureScope: APIOperation {
        one(
            "The records that an erasure takes.", json, APISchema.named("ErasureScope"),
            query: [
                text("record", "Type/id, or a record's id."),
                text("subject", "A patient's id: all that is said of them."),
                text("ground", "Answer only where nothing stands in the way of this ground."),
            ],
            problems: [404, 409, 410, 503])
    }

    static var erasure: APIOperation {
        one("One erasure.", json, APISchema.named("Erasure"), problems: [404])
    }

    static var erasureCertificate: APIOperation {
        one(
            "The certificate of an erasure that is done (docs/guides/erasure.md).", octets,
            APISchema.binary, problems: [404, 409, 410, 503])
    }

    static var erasureAbsence: APIOperation {
        one(
            "What this node has left of what a certificate names, signed now.", octets,
            APISchema.binary,
            query: [
                Parameter(
                    name: "nonce", summary: "Goes into the answer, which is then no older one.",
                    schema: APISchema.id, isRequired: true)
            ],
            problems: [404, 429])
    }
}

extension APISchema {
    /// Those of `APIOperation.erasing`.
    static let erasing: [(String, JSONTree)] = [
        (
            "Erasures",
            object([
                ("erasures", list(named("Erasure"))), ("holds", list(named("LegalHold"))),
                (
                    "retention",
                    list(
                        object([
                            ("type", string), ("jurisdiction", string),
                            ("trigger", pattern("^(change|birth|death)$")), ("years", integer),
                        ]))
                ),
            ])
        ),
        (
            "ErasureScope",
            object([
                ("records", list(object([("record", id), ("reference", string)])))
            ])
        ),
        (
            "Erasure",
            object([
                ("id", digest),
                ("standing", pattern("^(asked|refused|appealed|approved|done)$")),
                ("member", id), ("ground", string), ("asker", id), ("askedMs", integer),
                ("officer?", id), ("reason?", string), ("decidedMs?", integer),
                ("appeal?", string), ("records", list(id)),
                (
                    "holders",
                    list(
                        object([
                            ("member", id), ("node?", id), ("receipt?", digest),
                            ("reportedMs?", integer),
                        ]))
                ),
            ])
        ),
        (
            "LegalHold",
            object([
                ("id", digest), ("member", id), ("officer", id), ("reason", string),
                ("sinceMs", integer), ("patients", flag), ("records", list(id)),
                ("liftedBy?", id), ("liftedBecause?", string), ("liftedMs?", integer),
            ])
        ),
    ]
}

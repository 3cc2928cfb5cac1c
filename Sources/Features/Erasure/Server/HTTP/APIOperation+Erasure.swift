import HTTPKit

extension APIOperation {
    private static let octets = "application/octet-stream"

    private static func text(_ name: String, _ summary: String) -> Parameter {
        Parameter(name: name, summary: summary, schema: APISchema.string)
    }

    static var erasures: APIOperation {
        one(
            "Open erasures, legal holds and the retention schedule.", json,
            APISchema.named("Erasures"))
    }

    static var erasureScope: APIOperation {
        one(
            "The records that an erasure would cover.", json, APISchema.named("ErasureScope"),
            query: [
                text("record", "Type/id, or a record's id."),
                text("subject", "A patient's id; selects all their records."),
                text("ground", "Fail if anything blocks erasure on this ground."),
            ],
            problems: [404, 409, 410, 503])
    }

    static var erasure: APIOperation {
        one("One erasure.", json, APISchema.named("Erasure"), problems: [404])
    }

    static var erasureCertificate: APIOperation {
        one(
            "The certificate of a completed erasure (docs/guides/erasure.md).", octets,
            APISchema.binary, problems: [404, 409, 410, 503])
    }

    static var erasureOutcome: APIOperation {
        one(
            "The receipts for an erasure and its follow-ups, and what remains with whom.", json,
            APISchema.named("ErasureOutcome"), problems: [404, 409, 503])
    }

    static var erasureAbsence: APIOperation {
        one(
            "A freshly signed statement of what remains on this node of a certificate's records.",
            octets,
            APISchema.binary,
            query: [
                Parameter(
                    name: "nonce", summary: "Included in the signed response to prevent replay.",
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
            "ErasureOutcome",
            object([
                ("erasure", digest),
                (
                    "receipts",
                    list(
                        object([
                            ("member", id), ("memberName", string), ("what", string),
                            ("erasure", digest), ("receipt", digest),
                        ]))
                ),
                (
                    "remains",
                    list(
                        object([
                            ("member", id), ("memberName", string), ("what", string),
                            ("reason", string), ("pending", flag),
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

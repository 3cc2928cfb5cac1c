import HTTPKit

extension APIOperation {
    private static let octets = "application/octet-stream"

    private static func place(_ name: String, _ summary: String) -> Parameter {
        Parameter(name: name, summary: summary, schema: APISchema.count)
    }

    static var contracts: APIOperation {
        one(
            "The contracts and their versions.", json, APISchema.named("Contracts"),
            problems: [404])
    }

    static var proposals: APIOperation {
        one("Proposals awaiting signatures.", json, APISchema.named("Proposals"), problems: [404])
    }

    static var proposal: APIOperation {
        one("One proposal.", json, APISchema.named("Proposal"), problems: [404])
    }

    static var snapshot: APIOperation {
        one(
            "A verifiable snapshot of the ledger state (docs/reference/file-formats.md).",
            octets,
            APISchema.binary, problems: [404, 409, 410, 429, 503])
    }

    static var audit: APIOperation {
        one(
            "The log entries between two states, with their proofs.", octets,
            APISchema.binary,
            query: [
                place("from", "Height of the first state."),
                place("fromSize", "Alternatively, the log size at that state."),
                place("to", "Height of the second state; the newest by default."),
                place("toSize", "Alternatively, the log size at that state."),
            ],
            problems: [404, 409, 410, 503])
    }

    static var stateProof: APIOperation {
        one(
            "A proof of a state entry (docs/reference/proof-format.md).", octets,
            APISchema.binary,
            query: [place("height", "A height; the newest state by default."), since],
            problems: [404, 410, 503])
    }
}

extension APISchema {
    private static let version = object([
        ("name", string), ("newest", integer), ("oldest", integer),
    ])

    /// The schemas of contracts and proposals.
    static let sharing: [(String, JSONTree)] = [
        (
            "Contracts",
            object([
                ("height", integer), ("members", integer),
                ("roll", list(object([("id", id), ("name", string)]))),
                (
                    "contracts",
                    list(
                        object([
                            ("name", string), ("oldest", integer), ("newest", integer),
                            ("paused", flag),
                        ]))
                ),
                (
                    "pending?",
                    object([
                        ("height", integer), ("release", string), ("versions", list(version)),
                    ])
                ),
                ("program", list(object([("name", string), ("newest", integer)]))),
                (
                    "authorities",
                    list(object([("attribute", string), ("members", list(id))]))
                ),
            ])
        ),
        ("Proposals", object([("proposals", list(named("Proposal")))])),
        (
            "Proposal",
            object([
                ("id", digest),
                ("standing", pattern("^(carried-out|refused|expired|waiting)$")),
                ("proposer", id), ("sinceMs", integer), ("deadlineMs", integer),
                ("intent?", string), ("policy?", string), ("decided?", digest),
                ("reason?", string),
                (
                    "stamps",
                    list(
                        object([
                            ("person", id), ("key", digest), ("untilMs", integer),
                            ("refusal?", string),
                        ]))
                ),
            ])
        ),
    ]
}

import HTTPKit

extension APIOperation {
    static var leaveToConfirm: APIOperation {
        let form: [(type: String, schema: JSONTree)] = [
            ("application/x-www-form-urlencoded", APISchema.emergencyForm)
        ]
        return APIOperation(
            summary:
                "Returns the URL at which a person without a key signs in again to confirm "
                + "break-glass access.",
            body: form,
            answers: [(200, [(json, APISchema.object([("location", APISchema.string)]))])],
            problems: [404, 413, 429, 503])
    }

    static var emergencies: APIOperation {
        one(
            "Break-glass accesses by this member or to its records, and the network's yearly "
                + "counts.",
            json,
            APISchema.named("Emergencies"))
    }

    static var breakGlass: APIOperation {
        let form: [(type: String, schema: JSONTree)] = [
            ("application/x-www-form-urlencoded", APISchema.emergencyForm)
        ]
        return APIOperation(
            summary:
                "Grants break-glass access to a patient's records and records the event on the "
                + "ledger. Requires the person's own key.",
            body: form, answers: [(201, [(json, APISchema.named("BrokenGlass"))])],
            problems: [413, 429, 503, 507])
    }
}

extension APISchema {
    /// Who is wanted, and why.
    static let emergencyForm = object([
        ("identifier", string), ("system?", string), ("birthdate?", string),
        ("reason", pattern("^[a-z0-9-]{1,64}$")), ("custodian?", id),
    ])

    /// Those of `APIOperation.emergencies`.
    static let emergencies: [(String, JSONTree)] = [
        (
            "BrokenGlass",
            object([
                ("id", digest), ("patients", list(string)), ("provisional", flag),
                ("problem?", string),
                (
                    "emergencySet?",
                    object([
                        ("asOfMs", integer),
                        (
                            "manifest",
                            list(
                                object([
                                    ("type", string), ("count", integer), ("newestMs", integer),
                                ]))
                        ),
                    ])
                ),
            ])
        ),
        (
            "Emergencies",
            object([
                (
                    "emergencies",
                    list(
                        object([
                            ("id", digest), ("person", id), ("member", id), ("reason", string),
                            ("confirmedBy?", string),
                            ("atMs", integer), ("custodian?", id), ("review", string),
                            ("reviewer?", id),
                            ("reviewedMs?", integer),
                        ]))
                ),
                (
                    "lastYear",
                    list(
                        object([
                            ("reason", string), ("count", integer), ("unreviewed", integer),
                        ]))
                ),
            ])
        ),
    ]
}

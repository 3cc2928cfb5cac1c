import HTTPKit

extension APIOperation {
    static var leaveToConfirm: APIOperation {
        let form: [(type: String, schema: JSONTree)] = [
            ("application/x-www-form-urlencoded", APISchema.emergencyForm)
        ]
        return APIOperation(
            summary: "Where a person without a key signs in anew to open them.", body: form,
            answers: [(200, [(json, APISchema.object([("location", APISchema.string)]))])],
            problems: [404, 413, 429, 503])
    }

    static var emergencies: APIOperation {
        one(
            "Emergencies of this member, or for its records, and how many the network had in a "
                + "year.", json,
            APISchema.named("Emergencies"))
    }

    static var breakGlass: APIOperation {
        let form: [(type: String, schema: JSONTree)] = [
            ("application/x-www-form-urlencoded", APISchema.emergencyForm)
        ]
        return APIOperation(
            summary: "Opens a patient's records in an emergency; the event stands on the "
                + "ledger. It takes the person's own key.",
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

import HTTPKit

extension APIOperation {
    static var patientConsents: APIOperation {
        page("A patient's consents and objections.", problems: [404, 410, 429, 503, 507])
    }

    static var consents: APIOperation {
        one(
            "A patient's current and future consents and objections as FHIR Consents; for the "
                + "patient, guardians and staff.",
            json,
            APISchema.object([("consents", APISchema.list(APISchema.any))]),
            query: [
                Parameter(
                    name: "subject", summary: "The patient's id.", schema: APISchema.string,
                    isRequired: true)
            ], problems: [404, 410])
    }

    static var prepareConsent: APIOperation {
        APIOperation(
            summary:
                "Stores the terms of a FHIR Consent. It takes effect once `command` is submitted "
                + "in a transaction of the basis contract (docs/guides/consent.md).",
            body: [(json, APISchema.any)],
            answers: [
                (
                    201,
                    [
                        (
                            json,
                            APISchema.object([
                                ("command", APISchema.string), ("subject", APISchema.string),
                            ])
                        )
                    ]
                )
            ], problems: [404, 410, 413, 422])
    }

    static var duties: APIOperation {
        one(
            "The legal duties on this member's records, with their statutes.", json,
            APISchema.object([
                (
                    "duties",
                    APISchema.list(
                        APISchema.object([
                            ("id", APISchema.digest), ("statute", APISchema.string),
                            ("patient", APISchema.string), ("grantee", APISchema.id),
                            ("sinceMs", APISchema.integer), ("untilMs?", APISchema.integer),
                        ]))
                )
            ]))
    }

    static var prepareDuty: APIOperation {
        APIOperation(
            summary:
                "Stores the terms of a legal duty, given as a FHIR Consent. It takes effect once "
                + "`command` is submitted in a transaction of the basis contract "
                + "(docs/guides/consent.md).",
            query: [
                Parameter(
                    name: "statute", summary: "The statute's code, recorded on the ledger.",
                    schema: APISchema.pattern("^[a-z0-9-]{1,64}$"), isRequired: true)
            ],
            body: [(json, APISchema.any)],
            answers: [
                (
                    201,
                    [
                        (
                            json,
                            APISchema.object([
                                ("command", APISchema.string), ("subject", APISchema.string),
                            ])
                        )
                    ]
                )
            ], problems: [404, 410, 413, 422])
    }
}

import HTTPKit

extension APIOperation {
    static var patientConsents: APIOperation {
        page("What a patient permits and forbids.", problems: [404, 410, 429, 503, 507])
    }

    static var consents: APIOperation {
        one(
            "A patient's consents and objections that are in force, or will be, as FHIR "
                + "Consents; for the patient, guardians and staff.", json,
            APISchema.object([("consents", APISchema.list(APISchema.any))]),
            query: [
                Parameter(
                    name: "subject", summary: "The patient's id.", schema: APISchema.string,
                    isRequired: true)
            ], problems: [404, 410])
    }

    static var prepareConsent: APIOperation {
        APIOperation(
            summary: "Keeps the terms of a FHIR Consent"
                + "; it begins with a transaction of the contract basis that opens what "
                + "`command` holds (docs/guides/consent.md).",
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
            "What laws demand of this member's records, with the statutes.", json,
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
            summary: "Keeps the terms of a FHIR Consent"
                + " that a law demands"
                + "; it begins with a transaction of the contract basis that opens what "
                + "`command` holds (docs/guides/consent.md).",
            query: [
                Parameter(
                    name: "statute", summary: "Its code, which stands on the ledger.",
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

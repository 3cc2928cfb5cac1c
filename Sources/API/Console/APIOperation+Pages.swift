import HTTPKit

extension APIOperation {
    static var home: APIOperation {
        APIOperation(
            summary: "Where a person begins.",
            answers: [(200, [("text/html", APISchema.string)]), (303, [])], form: .page)
    }

    static var asset: APIOperation {
        APIOperation(
            summary: "Scripts and styles of the pages.",
            answers: [(200, [("*/*", APISchema.anything)]), (304, [])], problems: [404])
    }

    static var findPatients: APIOperation {
        page("Finds patients.")
    }

    static var patientPage: APIOperation {
        page("A patient's page.", problems: [404, 410])
    }

    static var patientTimeline: APIOperation {
        one("The points of a patient's timeline.", json, APISchema.any, problems: [404, 410])
    }

    static var patientRecord: APIOperation {
        one("One record of a patient.", json, APISchema.any, problems: [404, 410])
    }

    static var patientProof: APIOperation {
        one(
            "A proof of a patient's record, or of a file that it names.",
            "application/octet-stream", APISchema.binary, problems: [404, 410, 413, 503])
    }

    static var patientFile: APIOperation {
        APIOperation(
            summary: "A file that a record names.",
            answers: [
                (200, [("*/*", APISchema.anything)]),
                (206, [("*/*", APISchema.anything)]),
            ],
            problems: [404, 410, 416])
    }

    static var patientFileProof: APIOperation {
        one(
            "A proof of a patient's record, or of a file that it names.",
            "application/octet-stream", APISchema.binary, problems: [404, 410, 413, 503])
    }

    static var ownKeys: APIOperation {
        page("One's own keys.")
    }

    static var network: APIOperation {
        page("Who keeps the ledger.")
    }
}

import HTTPKit

extension APIOperation {
    static var home: APIOperation {
        APIOperation(
            summary: "The console's start page.",
            answers: [(200, [("text/html", APISchema.string)]), (303, [])], form: .page)
    }

    static var homePage: APIOperation {
        APIOperation(
            summary: "The work that waits for the caller's roles.",
            answers: [(200, [("text/html", APISchema.string)]), (303, [])], form: .page)
    }

    static var asset: APIOperation {
        APIOperation(
            summary: "The console's scripts and styles.",
            answers: [(200, [("*/*", APISchema.anything)]), (304, [])], problems: [404])
    }

    static var findPatients: APIOperation {
        page("Finds patients.")
    }

    static var patientPage: APIOperation {
        page("A patient's page.", problems: [404, 410])
    }

    static var patientTimeline: APIOperation {
        one("The points of a patient's timeline.", json, Timeline.schema, problems: [404, 410])
    }

    static var patientRecord: APIOperation {
        one("One record of a patient.", json, APISchema.of(RecordPanel.self), problems: [404, 410])
    }

    static var patientProof: APIOperation {
        one(
            "A proof of a patient's record or of an attached file.",
            "application/octet-stream", APISchema.binary, problems: [404, 410, 413, 503])
    }

    static var patientFile: APIOperation {
        APIOperation(
            summary: "A file attached to a record.",
            answers: [
                (200, [("*/*", APISchema.anything)]),
                (206, [("*/*", APISchema.anything)]),
            ],
            problems: [404, 410, 416])
    }

    static var patientFileProof: APIOperation {
        one(
            "A proof of a patient's record or of an attached file.",
            "application/octet-stream", APISchema.binary, problems: [404, 410, 413, 503])
    }

    static var ownKeys: APIOperation {
        page("The current user's keys.")
    }

    static var network: APIOperation {
        page("The network's members, blocks and storage.")
    }
}

import FHIRAPI
import HTTPKit

extension APIOperation {
    static var patientAccess: APIOperation {
        let problems = [404, 410]
        return one(
            "Who looked, for the patient.", "text/html", APISchema.string, problems: problems,
            form: .page)
    }

    static var accessList: APIOperation {
        let problems = [404, 410]
        return one(
            "All of it as a file that shows that nothing is left out.",
            "application/octet-stream", APISchema.binary, problems: problems)
    }

    static var accessReport: APIOperation {
        let read = APISchema.object([
            ("person", APISchema.id), ("personName?", APISchema.string),
            ("patient?", APISchema.string),
            ("reasons", APISchema.list(APISchema.string)),
            ("receipts", APISchema.list(APISchema.integer)),
        ])
        return one(
            "Reads that somebody should look at, each with its reasons "
                + "(docs/reference/access-rules.md).",
            "application/json", APISchema.object([("reads", APISchema.list(read))]),
            query: [
                Parameter(
                    name: "days", summary: "How far back; 7 by default.",
                    schema: APISchema.number(1, 31))
            ])
    }

    static var accessEvents: APIOperation {
        let problems = [404, 410]
        return APIOperation(
            summary: "Who read a patient's records, the newest first (docs/guides/audit-log.md).",
            query: [
                Parameter(
                    name: "patient", summary: "The patient's id.", schema: APISchema.string),
                Parameter(
                    name: "date", summary: "When, as ge2026-03-01; may stand twice.",
                    schema: APISchema.string),
                Parameter(
                    name: "_count", summary: "How many at most.",
                    schema: APISchema.number(1, 500)),
                Parameter(
                    name: "_cursor", summary: "As the link to the next page has it.",
                    schema: APISchema.string),
            ],
            answers: [(200, [("application/fhir+json", APISchema.named("Resource"))])],
            problems: [406] + problems, form: .outcome)
    }

    static var accessEventsForm: APIOperation {
        var search = APIOperation.searchForm
        search.problems.append(410)
        return search
    }
}

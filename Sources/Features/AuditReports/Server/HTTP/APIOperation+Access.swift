import FHIRAPI
import HTTPKit

extension APIOperation {
    static var patientAccess: APIOperation {
        let problems = [404, 410]
        return one(
            "The page that shows who accessed a patient's records.", "text/html", APISchema.string,
            problems: problems,
            form: .page)
    }

    static var accessList: APIOperation {
        let problems = [404, 410]
        return one(
            "A patient's audit events as a file, with a proof of completeness.",
            "application/octet-stream", APISchema.binary, problems: problems)
    }

    static var insiderPage: APIOperation {
        var operation = page("The insider report in sentences.")
        operation.query = accessReport.query
        return operation
    }

    static var accessReport: APIOperation {
        let read = APISchema.object([
            ("person", APISchema.id), ("personName?", APISchema.string),
            ("patient?", APISchema.string),
            ("reasons", APISchema.list(APISchema.string)),
            ("receipts", APISchema.list(APISchema.integer)),
        ])
        return one(
            "Suspicious reads for review, with the reasons "
                + "(docs/guides/audit-log.md).",
            "application/json", APISchema.object([("reads", APISchema.list(read))]),
            query: [
                Parameter(
                    name: "days", summary: "The number of days to cover; 7 by default.",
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
                    name: "date",
                    summary: "A date filter such as ge2026-03-01; may be given twice.",
                    schema: APISchema.string),
                Parameter(
                    name: "_count", summary: "The maximum number of audit events, capped at 500.",
                    schema: APISchema.number(1, Int(Int32.max))),
                Parameter(
                    name: "_cursor", summary: "The cursor from the next-page link.",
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

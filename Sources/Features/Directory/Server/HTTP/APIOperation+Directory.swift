import FHIRAPI
import HTTPKit

extension APIOperation {
    static var directory: APIOperation {
        var operation = one(
            "Members, their nodes, people and care teams as FHIR resources "
                + "(docs/guides/network.md).",
            "application/fhir+json",
            APISchema.named("Resource"),
            problems: [404, 406], form: .outcome)
        operation.query = Parameter.searchResults
        return operation
    }

    static var directoryForm: APIOperation {
        APIOperation.searchForm
    }

    static var directoryEntry: APIOperation {
        var operation = one(
            "One entry of the directory.", "application/fhir+json",
            APISchema.named("Resource"),
            problems: [404, 406], form: .outcome)
        operation.query = Parameter.subset
        return operation
    }
}

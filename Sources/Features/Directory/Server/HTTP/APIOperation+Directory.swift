import FHIRAPI
import HTTPKit

extension APIOperation {
    static var directory: APIOperation {
        one(
            "Members, their nodes, people and care teams as FHIR resources "
                + "(docs/guides/network.md).",
            "application/fhir+json",
            APISchema.named("Resource"),
            problems: [404, 406], form: .outcome)
    }

    static var directoryForm: APIOperation {
        APIOperation.searchForm
    }

    static var directoryEntry: APIOperation {
        one(
            "One entry of the directory.", "application/fhir+json",
            APISchema.named("Resource"),
            problems: [404, 406], form: .outcome)
    }
}

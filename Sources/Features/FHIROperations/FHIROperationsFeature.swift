import FHIRAPI
package import HTTPKit
import HTTPTypes

/// FHIR operations on clinical records: `$everything`, `$summary`, `$lastn` and `$validate`.
package enum FHIROperationsFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = [
        Endpoint.fhirOperation(
            "/fhir/Patient/{id}/$everything", name: "everything",
            summary: "A patient's records and the resources that they refer to."
        ) { try await Everything($2, $1, try $0.reader($1)).page() },
        Endpoint.fhirOperation(
            "/fhir/Patient/{id}/$summary", name: "patientSummary",
            summary: "An International Patient Summary."
        ) { try await $0.patientSummary($1, $2) },
        Endpoint.fhirOperation(
            "/fhir/Observation/$lastn", name: "lastObservations",
            summary: "A subject's most recent observations of each code."
        ) { try await $0.lastObservations($1, $2) },
        [
            validation(.post, "/fhir/{type}/$validate", name: "validate"),
            validation(.get, "/fhir/{type}/{id}/$validate", name: "validateInstance"),
            validation(.post, "/fhir/{type}/{id}/$validate", name: "validateInstanceByPost"),
        ],
    ].flatMap { $0 }

    private static func validation(
        _ method: HTTPRequest.Method, _ pattern: String, name: String
    ) -> Endpoint {
        Endpoint.fhirOperation(
            method, pattern, name: name, summary: "Validates a resource against base R4."
        ) { try await $0.validate($1, body: $2) }
    }
}

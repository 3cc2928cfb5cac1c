package import CairnKit

/// FHIR operations on records: `$everything`, `$summary`, `$lastn`, `$docref` and `$document`.
package enum FHIROperationsFeature: EndpointProvider {
    package static let extensionPoints: [Any.Type] = [(any EndpointProvider.Type).self]

    package static let endpoints: [Endpoint] = [
        Endpoint.fhirOperation(
            "/fhir/Patient/{id}/$everything", name: "everything",
            summary: "A patient's records and the resources that they refer to."
        ) { try await Everything($2, RouteContext($0, $1)).page() },
        Endpoint.fhirOperation(
            "/fhir/Patient/{id}/$summary", name: "patientSummary",
            summary: "An International Patient Summary."
        ) { try await OperationHandler(RouteContext($0, $1)).patientSummary($2) },
        Endpoint.fhirOperation(
            "/fhir/Observation/$lastn", name: "lastObservations",
            summary: "A subject's most recent observations of each code."
        ) { try await OperationHandler(RouteContext($0, $1)).lastObservations($2) },
        Endpoint.fhirOperation(
            "/fhir/DocumentReference/$docref", name: "documentReferences",
            summary: "A patient's documents, as US Core defines it."
        ) { try await OperationHandler(RouteContext($0, $1)).documentReferences($2) },
        Endpoint.fhirOperation(
            "/fhir/Composition/{id}/$document", name: "compositionDocument",
            summary: "A Composition with the resources that it refers to, as a document."
        ) { try await OperationHandler(RouteContext($0, $1)).document($2) },
        Endpoint.fhirOperation(
            "/fhir/Composition/$document", name: "namedCompositionDocument",
            summary: "The document of the Composition that the parameter id names."
        ) { try await OperationHandler(RouteContext($0, $1)).document($2) },
    ].flatMap { $0 }
}

/// Answers one call of an operation.
struct OperationHandler: RouteHandler {
    let context: RouteContext
}

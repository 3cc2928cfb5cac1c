package import HTTPKit
import HTTPTypes

/// Tables from FHIR resources, by the ViewDefinitions of SQL on FHIR v2: `ViewDefinition/$run` and
/// `cairn view run`. The code in `Engine` is pure.
package enum ViewsFeature: EndpointProvider {
    /// `ViewDefinition/$run`, for whoever may search.
    package static let endpoints: [Endpoint] = [
        (HTTPRequest.Method.get, "runView"), (.post, "runViewByPost"),
    ].map { method, name in
        Endpoint(
            method, "/fhir/ViewDefinition/$run", name: name,
            permission: .roles(Permissions.readers),
            traits: [.forApplications, .onRecords, .inEmergencies],
            documentation: .runView(takesBody: method == .post)
        ) { try await $0.runView($1) }
    }
}

package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore

extension AuditReportsFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = [
        Endpoint(
            .get, "/patients/{id}/access", name: "patientAccess",
            permission: .rolesOrOwnRecord(Permissions.tracers), traits: [.page, .onRecords],
            documentation: .patientAccess
        ) { try await $0.patientAccess($1) },
        Endpoint(
            .get, "/patients/{id}/access/list", name: "accessList",
            permission: .rolesOrOwnRecord(Permissions.tracers), traits: [.onRecords],
            documentation: .accessList
        ) { try await $0.accessList($1) },
        Endpoint(
            .get, "/api/v1/access/report", name: "accessReport",
            permission: .roles(Permissions.tracers), traits: [.onRecords],
            documentation: .accessReport
        ) { try await $0.accessReport($1) },
        Endpoint(
            .get, "/access-report", name: "insiderPage", permission: .roles(Permissions.tracers),
            traits: [.page, .onRecords], documentation: .insiderPage
        ) { try await $0.insiderPage($1) },
        // Whose receipts they are is asked where the patient is named.
        Endpoint(
            .get, "/fhir/AuditEvent", name: "accessEvents", permission: .roles(Set(Role.allCases)),
            traits: [.forApplications, .onRecords], documentation: .accessEvents
        ) { try await $0.accessEvents($1) },
        Endpoint(
            .post, "/fhir/AuditEvent/_search", name: "accessEventsForm",
            permission: .roles(Set(Role.allCases)), traits: [.forApplications, .onRecords],
            documentation: .accessEventsForm
        ) { try await $0.accessEventsForm($1) },
    ]
}

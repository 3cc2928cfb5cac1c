import ConsoleKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore

extension ErasureFeature: EndpointProvider {
    package static let endpoints = routes + pages

    private static let routes: [Endpoint] = [
        Endpoint(
            .get, "/api/v1/erasures", name: "erasures", permission: .roles(Set(Role.allCases)),
            documentation: .erasures
        ) { try $0.erasures($1) },
        Endpoint(
            .get, "/api/v1/erasures/scope", name: "erasureScope",
            permission: .roles(Permissions.authors.union([.administrator, .privacyOfficer])),
            traits: [.onRecords], documentation: .erasureScope
        ) { try await $0.erasureScope($1) },
        Endpoint(
            .get, "/api/v1/erasures/{id}", name: "erasure", permission: .roles(Set(Role.allCases)),
            documentation: .erasure
        ) { try $0.erasure($1) },
        Endpoint(
            .get, "/api/v1/erasures/{id}/certificate", name: "erasureCertificate",
            permission: .roles(Set(Role.allCases)), documentation: .erasureCertificate
        ) { try await $0.erasureCertificate($1) },
        Endpoint(
            .get, "/api/v1/erasures/{id}/outcome", name: "erasureOutcome",
            permission: .roles(reviewers), traits: [.onRecords], documentation: .erasureOutcome
        ) { try await $0.erasureOutcome($1) },
        Endpoint(
            .get, "/api/v1/erasures/{id}/absence", name: "erasureAbsence", permission: .open,
            documentation: .erasureAbsence
        ) { try await $0.erasureAbsence($1) },
    ]

    private static let reviewers: Set<Role> = [.privacyOfficer, .administrator]

    private static let pages: [Endpoint] =
        [
            Endpoint(
                .get, "/erasures", name: "erasuresPage",
                permission: .roles(reviewers.union([.patient, .guardian])),
                traits: [.page, .onRecords],
                documentation: .page("Erasure requests that one decides or has made.")
            ) { try await $0.erasuresPage($1) }
        ]
        + Endpoint.form(
            "/erasures/{id}", name: "erasurePage",
            permission: .roles(reviewers.union([.patient, .guardian])),
            summary: "One erasure request; prepares a decision or an appeal for signing."
        ) { try await $0.erasurePage($1) }
        + Endpoint.form(
            "/patients/{id}/erasure", name: "requestErasure",
            permission: .roles([.patient, .guardian]),
            summary: "Prepares a patient's erasure request for signing."
        ) { try await $0.requestErasure($1) }

    package static let schemas = APISchema.erasing
}

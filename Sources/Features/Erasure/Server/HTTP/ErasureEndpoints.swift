package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore

extension ErasureFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = [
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
            .get, "/api/v1/erasures/{id}/absence", name: "erasureAbsence", permission: .open,
            documentation: .erasureAbsence
        ) { try await $0.erasureAbsence($1) },
    ]

    package static let schemas = APISchema.erasing
}

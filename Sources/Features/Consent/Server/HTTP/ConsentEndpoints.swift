package import ConsoleAssets
import ConsoleKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore

extension ConsentFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = [
        Endpoint(
            .get, "/patients/{id}/consents", name: "patientConsents",
            permission: .roles(Set(Role.allCases)), traits: [.page, .onRecords],
            documentation: .patientConsents
        ) { try await $0.patientConsents($1) },
        // For whom they speak, the records say.
        Endpoint(
            .get, "/api/v1/consents", name: "consents", permission: .roles(Set(Role.allCases)),
            traits: [.onRecords], documentation: .consents
        ) { try await $0.consents($1) },
        Endpoint(
            .post, "/api/v1/consents", name: "prepareConsent",
            permission: .roles(Set(Role.allCases)), traits: [.onRecords],
            documentation: .prepareConsent
        ) { try await $0.prepareConsent($1, isDuty: false) },
        Endpoint(
            .get, "/api/v1/duties", name: "duties", permission: .roles([.privacyOfficer]),
            traits: [.onRecords], documentation: .duties
        ) { try $0.duties($1) },
        Endpoint(
            .post, "/api/v1/duties", name: "prepareDuty", permission: .roles([.privacyOfficer]),
            traits: [.onRecords], documentation: .prepareDuty
        ) { try await $0.prepareConsent($1, isDuty: true) },
    ]
}

extension ConsentFeature: PageContributor {
    package static let assets = [
        "consents.js": Asset.File(PackageResources.consents_js, Asset.script)
    ]
}

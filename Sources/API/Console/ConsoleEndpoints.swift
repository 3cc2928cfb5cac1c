import ConsoleKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import SignIn

/// The console's own pages.
package enum ConsoleEndpoints: EndpointProvider {
    package static let endpoints: [Endpoint] = [
        // An unauthenticated browser gets the log-in page here.
        Endpoint(
            .get, "/", name: "home", permission: .everyone, traits: [.page], documentation: .home
        ) { try await $0.home($1) },
        Endpoint(
            .get, "/home", name: "homePage", permission: .ownPeople, traits: [.page, .onRecords],
            documentation: .homePage
        ) { try await $0.homePage($1) },
        Endpoint(
            .get, "/assets/{name}", name: "asset", permission: .open, documentation: .asset
        ) { try $0.asset($1) },
        Endpoint(
            .get, "/patients", name: "findPatients", permission: .roles(Permissions.authors),
            traits: [.page, .onRecords, .inEmergencies], documentation: .findPatients
        ) { try await $0.findPatients($1) },
        Endpoint(
            .get, "/patients/{id}", name: "patientPage",
            permission: .rolesOrOwnRecord(Permissions.authors),
            traits: [.page, .onRecords, .inEmergencies], documentation: .patientPage
        ) { try await $0.patientPage($1) },
        Endpoint(
            .get, "/patients/{id}/timeline", name: "patientTimeline",
            permission: .rolesOrOwnRecord(Permissions.authors),
            traits: [.onRecords, .inEmergencies], documentation: .patientTimeline
        ) { try await $0.patientTimeline($1) },
        Endpoint(
            .get, "/patients/{id}/records/{type}/{rid}", name: "patientRecord",
            permission: .rolesOrOwnRecord(Permissions.authors),
            traits: [.onRecords, .inEmergencies, .onOneRecord], documentation: .patientRecord
        ) { try await $0.patientRecord($1) },
        Endpoint(
            .get, "/patients/{id}/records/{type}/{rid}/proof", name: "patientProof",
            permission: .rolesOrOwnRecord(Permissions.authors),
            traits: [.onRecords, .inEmergencies, .onOneRecord], documentation: .patientProof
        ) { try await $0.patientProof($1) },
        Endpoint(
            .get, "/patients/{id}/records/{type}/{rid}/files/{n}", name: "patientFile",
            permission: .rolesOrOwnRecord(Permissions.authors),
            traits: [.onRecords, .inEmergencies, .onOneRecord], documentation: .patientFile
        ) { try await $0.patientFile($1) },
        Endpoint(
            .get, "/patients/{id}/records/{type}/{rid}/files/{n}/proof", name: "patientFileProof",
            permission: .rolesOrOwnRecord(Permissions.authors),
            traits: [.onRecords, .inEmergencies, .onOneRecord], documentation: .patientFileProof
        ) { try await $0.patientFileProof($1) },
        Endpoint(
            .get, "/keys", name: "ownKeys", permission: .everyone, traits: [.page],
            documentation: .ownKeys
        ) { try await $0.ownKeys($1) },
        Endpoint(
            .get, "/network", name: "network", permission: .everyone, traits: [.page],
            documentation: .network
        ) { try await $0.network($1) },
    ]
}

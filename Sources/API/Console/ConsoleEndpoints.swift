import ConsoleKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import NodeSupport
import SignIn

/// The console's own pages.
package enum ConsoleEndpoints: EndpointProvider {
    package static let extensionPoints: [Any.Type] = [(any EndpointProvider.Type).self]

    package static let endpoints: [Endpoint] = [
        // An unauthenticated browser gets the log-in page here.
        Endpoint(
            .get, "/", name: "home", permission: .everyone, traits: [.page],
            documentation: .start("The console's start page.")
        ) { try await $0.handlers.home($0.call) }.translated,
        Endpoint(
            .get, "/home", name: "homePage", permission: .ownPeople,
            traits: [.page, .onRecords, .translatedForPatients],
            documentation: .start("The work that waits for the caller's roles.")
        ) { try await ConsoleHandler($0).homePage() },
        Endpoint(
            .get, "/assets/{name}", name: "asset", permission: .open, documentation: .asset
        ) { try ConsoleHandler($0).asset() },
        Endpoint(
            .get, "/patients", name: "findPatients", permission: .roles(Permissions.authors),
            traits: [.page, .onRecords, .inEmergencies], documentation: .page("Finds patients.")
        ) { try await $0.findPatients() }.translated,
        Endpoint(
            .get, "/patients/{id}", name: "patientPage", permission: ofPatient,
            traits: [.page, .onRecords, .inEmergencies],
            documentation: .page("A patient's page.", problems: [404, 410])
        ) { try await ConsoleHandler($0).patientPage() }.translated,
        Endpoint(
            .get, "/patients/{id}/timeline", name: "patientTimeline", permission: ofPatient,
            traits: [.onRecords, .inEmergencies],
            documentation: .one(
                "The points of a patient's timeline.", APIOperation.json, Timeline.schema,
                query: [
                    .init(
                        name: "part", summary: "`newest` for only the most recent records.",
                        schema: APISchema.string),
                    .init(
                        name: "count", summary: "How many of those; 200 by default.",
                        schema: APISchema.integer),
                    .init(
                        name: "since",
                        summary: "Instead: all but the Observations before this time, in ms.",
                        schema: APISchema.signedInteger),
                ],
                problems: [404, 410])
        ) { try await ConsoleHandler($0).patientTimeline() }.translated,
        Endpoint(
            .get, "/patients/{id}/records/{type}/{rid}", name: "patientRecord",
            permission: ofPatient, traits: onOneRecord,
            documentation: .one(
                "One record of a patient.", APIOperation.json, APISchema.of(RecordPanel.self),
                problems: [404, 410])
        ) { try await ConsoleHandler($0).patientRecord() }.translated,
        Endpoint(
            .get, "/patients/{id}/records/{type}/{rid}/proof", name: "patientProof",
            permission: ofPatient, traits: onOneRecord, documentation: .patientProof
        ) { try await ConsoleHandler($0).patientProof() },
        Endpoint(
            .get, "/patients/{id}/records/{type}/{rid}/files/{n}", name: "patientFile",
            permission: ofPatient, traits: onOneRecord, documentation: .patientFile
        ) { try await ConsoleHandler($0).patientFile() },
        Endpoint(
            .get, "/patients/{id}/records/{type}/{rid}/files/{n}/proof", name: "patientFileProof",
            permission: ofPatient, traits: onOneRecord, documentation: .patientProof
        ) { try await ConsoleHandler($0).patientFileProof() },
        Endpoint(
            .get, "/keys", name: "ownKeys", permission: .everyone, traits: [.page],
            documentation: .page("The current user's keys.")
        ) { try await ConsoleHandler($0).ownKeys() }.translated,
        Endpoint(
            .get, "/network", name: "network", permission: .everyone, traits: [.page],
            documentation: .page("The network's members, blocks and storage.")
        ) { try await ConsoleHandler($0).network() },
    ]

    private static let ofPatient = Permissions.Rule.rolesOrOwnRecord(Permissions.authors)
    private static let onOneRecord: Endpoint.Traits = [.onRecords, .inEmergencies, .onOneRecord]
}

/// Answers the console's own pages.
struct ConsoleHandler: RouteHandler {
    let context: RouteContext
}

import FeatureKit
package import HTTPKit
import HTTPTypes
package import Hummingbird
import LedgerCore
package import PeerAPI

extension DirectoryFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = [
        // Patients, too, choose whom they let read.
        Endpoint(
            .get, "/directory/{type}", name: "directory", permission: .roles(Set(Role.allCases)),
            traits: [.forApplications, .onRecords, .inEmergencies], documentation: .directory
        ) { try await $0.directory($1) },
        Endpoint(
            .post, "/directory/{type}/_search", name: "directoryForm",
            permission: .roles(Set(Role.allCases)),
            traits: [.forApplications, .onRecords, .inEmergencies], documentation: .directoryForm
        ) { try await $0.directoryForm($1) },
        Endpoint(
            .get, "/directory/{type}/{id}", name: "directoryEntry",
            permission: .roles(Set(Role.allCases)),
            traits: [.forApplications, .onRecords, .inEmergencies], documentation: .directoryEntry
        ) { try await $0.directoryEntry($1) },
    ]

    /// By its address, programs find this node's records in other members' directories.
    package static func prepare(_ handlers: Handlers) {
        guard let url = handlers.configuration.publicURL else { return }
        handlers.node.access.listings.say(address: url + "/fhir")
    }
}

/// The other node says whose names it has, and hears whose this one has.
extension DirectoryFeature: PeerEndpointProvider {
    package static func answer(_ call: PeerCall, _ responder: PeerResponder) async throws
        -> Response?
    {
        guard call.posts(to: "directory") else { return nil }
        return try await responder.exchange(call, limitBytes: Listings.messageBytesMax) { news, _ in
            try await responder.node.access.listings.answer(news)
        }
    }
}

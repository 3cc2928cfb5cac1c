package import CairnKit

extension DirectoryFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = [
        // Patients, too, choose whom they let read.
        Endpoint(
            .get, "/directory/{type}", name: "directory", permission: .roles(Set(Role.allCases)),
            traits: [.forApplications, .onRecords, .inEmergencies],
            documentation: .one(
                "Members, their nodes, people and care teams as FHIR resources "
                    + "(docs/guides/network.md).", "application/fhir+json",
                APISchema.named("Resource"), query: APIOperation.Parameter.searchResults,
                problems: [404, 406], form: .outcome)
        ) { try await DirectoryHandler($0).directory() },
        Endpoint(
            .post, "/directory/{type}/_search", name: "directoryForm",
            permission: .roles(Set(Role.allCases)),
            traits: [.forApplications, .onRecords, .inEmergencies], documentation: .searchForm
        ) { try await DirectoryHandler($0).directoryForm() },
        Endpoint(
            .get, "/directory/{type}/{id}", name: "directoryEntry",
            permission: .roles(Set(Role.allCases)),
            traits: [.forApplications, .onRecords, .inEmergencies],
            documentation: .one(
                "One entry of the directory.", "application/fhir+json", APISchema.named("Resource"),
                query: APIOperation.Parameter.subset, problems: [404, 406], form: .outcome)
        ) { try await DirectoryHandler($0).directoryEntry() },
    ]

    /// By its address, programs find this node's records in other members' directories.
    package static func prepare(_ handlers: Handlers) {
        guard let url = handlers.configuration.publicURL, url.hasPrefix("https:") else { return }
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

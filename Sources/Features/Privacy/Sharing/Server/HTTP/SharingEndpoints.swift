package import CairnKit

extension SharingFeature: EndpointProvider {
    package static let endpoints: [Endpoint] =
        [
            .json(
                ShareRoutes.list, name: "shares", permission: sharers,
                summary: "This member's outgoing and incoming shares."
            ) { try ShareHandler($0).list() },
            .json(
                ShareRoutes.prepare, name: "prepareShare", permission: sharers,
                traits: [.onRecords],
                summary: "Stores the terms of a share. It takes effect with a transaction of the "
                    + "sharing contract that references them (docs/guides/sharing.md).",
                query: [
                    .init(
                        name: "subject", summary: "The patient's id.", schema: APISchema.string,
                        isRequired: true),
                    .init(
                        name: "record",
                        summary:
                            "Type/id or a record's id; repeat for each record. If omitted, all of "
                            + "the patient's records, including future ones.",
                        schema: APISchema.string),
                    .init(
                        name: "requester",
                        summary:
                            "A person at the grantee. Only they and those who treat the patient "
                            + "there can then read.",
                        schema: APISchema.id),
                    .init(
                        name: "include",
                        summary:
                            "Type/id of a note, file or uncoded record that would be kept back; "
                            + "repeat for each. `all` takes those without `looksSensitive`.",
                        schema: APISchema.string),
                    .init(
                        name: "preview", summary: "`true` lists the records that are kept back.",
                        schema: APISchema.string),
                ], status: .created, problems: [404, 410, 413, 422, 503, 507]
            ) { try await ShareHandler($0).prepare() },
            DepartureHandler.endpoint,
        ] + TheftHandler.endpoints

    package static let schemas = [
        APISchema.component(ShareList.self), APISchema.component(StoredShareTerms.self),
    ]

    private static let sharers = Permissions.Rule.roles(
        Permissions.treating.union([.privacyOfficer]))
}

/// Whichever node can reach the other makes the requests, for both directions.
extension SharingFeature: PeerEndpointProvider {
    package static func answer(_ call: PeerCall, _ responder: PeerResponder) async throws
        -> Response?
    {
        let node = responder.node
        let limit = SharingTransport.messageBytesMax
        // The other node reports its progress, and gets the next batch.
        if call.posts(to: "shares") {
            return try await responder.exchange(call, limitBytes: limit, node.share)
        }
        if call.posts(to: "share-parts") {
            return try await responder.exchange(call, limitBytes: limit, node.sharePart)
        }
        if call.posts(to: "copy-parts") {
            return try await responder.exchange(call, limitBytes: limit, node.takePart)
        }
        // The other node pushes a batch, and gets this node's progress.
        guard call.posts(to: "copies") else { return nil }
        return try await responder.exchange(call, limitBytes: limit, node.takeShared)
    }
}

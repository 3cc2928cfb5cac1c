package import HTTPKit
import HTTPTypes
package import Hummingbird
import LedgerCore
package import PeerAPI

extension SharingFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = [
        Endpoint(
            .get, "/api/v1/shares", name: "shares",
            permission: .roles(Permissions.treating.union([.privacyOfficer])),
            documentation: .shares
        ) { try $0.shares($1) },
        Endpoint(
            .post, "/api/v1/shares", name: "prepareShare",
            permission: .roles(Permissions.treating.union([.privacyOfficer])), traits: [.onRecords],
            documentation: .prepareShare
        ) { try $0.prepareShare($1) },
    ]

    package static let schemas = APISchema.shares
}

/// Whichever node reaches the other asks, for both directions.
extension SharingFeature: PeerEndpointProvider {
    package static func answer(_ call: PeerCall, _ responder: PeerResponder) async throws
        -> Response?
    {
        let (node, limit) = (responder.node, ShareSender.messageBytesMax)
        // The other node says how far it has come, and gets what comes next.
        if call.posts(to: "shares") {
            return try await responder.exchange(call, limitBytes: limit, node.share)
        }
        // It hands over what it shares, and hears how far this one has come.
        guard call.posts(to: "copies") else { return nil }
        return try await responder.exchange(call, limitBytes: limit, node.takeShared)
    }
}

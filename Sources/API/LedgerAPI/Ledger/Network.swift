import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import LedgerCore
import LedgerRuntime
import NodeSupport
import Replication

/// Admitting members: an administrator invites, lists the join requests, and admits with an
/// ordinary transaction of the members contract.
extension Handlers {
    /// Makes an invitation.
    func invite(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        try call.body.requireNone()
        guard try node.engine.state.node(node.identity.node)?.retired != true
        else {
            throw NodeError(
                .conflict, "this node was retired, or its member removed, so it cannot invite",
                hint: "ask a current member for an invitation")
        }
        guard let url = await configuration.peerURL() else {
            throw NodeError(
                .conflict, "this node does not listen for other members",
                hint: "start the node with --peer-listen HOST:PORT")
        }
        let invitation = try node.invitations.make()
        var writer = JSONWriter()
        writer.beginObject()
        writer.member("url", url)
        writer.member("invitation", invitation.text)
        writer.key("expiresMs")
        writer.integer(Int(clamping: clock() + Invitations.lifetimeMs))
        writer.endObject()
        return Response.json(writer.bytes, status: .created, isFHIR: false)
    }

    /// The pending join requests.
    func joinRequests(_ call: Call) throws -> Response {
        try requireNoQuery(call)
        var writer = JSONWriter()
        writer.beginObject()
        writer.key("requests")
        writer.beginArray()
        for request in try node.invitations.requests() {
            writer.beginObject()
            writer.member("member", "\(request.member)")
            writer.member("name", request.name)
            writer.member("authorityFingerprint", "\(request.authorityFingerprint)")
            writer.member("invitation", "\(request.invitation)")
            writer.member("admit", Base64.encode(request.admit))
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }
}

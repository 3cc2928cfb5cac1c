import FeatureKit
import HTTPKit
package import Hummingbird
import LedgerRuntime
import NodeSupport
package import PeerAPI
import ServiceLifecycle

extension MemberCallsFeature: PeerEndpointProvider {
    package static func answer(_ call: PeerCall, _ responder: PeerResponder) async throws
        -> Response?
    {
        let (node, limit) = (responder.node, CallMessage.bytesMax)
        if call.posts(to: "call") {
            return try await responder.exchange(call, limitBytes: limit) { bytes, peer in
                guard node.role?.isPrimary ?? true else {
                    throw NodeError(.unavailable, "this node is not its member's primary")
                }
                return try CallMessage.encode(
                    await node.memberCalls.reply(to: CallMessage.decode(bytes), from: peer.member))
            }
        }
        if call.posts(to: "replies") {
            return try await responder.exchange(call, limitBytes: limit) { bytes, peer in
                node.memberCalls.take(try CallMessage.decode(bytes), from: peer.member)
                return []
            }
        }
        guard call.posts(to: "calls") else { return nil }
        // A poll has no body, and holds none of the memory budget that sharing needs.
        let peer = try await responder.peer(call.certificate, on: call.channel)
        let batch = await cancelWhenGracefulShutdown { await node.memberCalls.requests(for: peer) }
        return Response.json(try CallMessage.encode(batch), isFHIR: false)
    }
}

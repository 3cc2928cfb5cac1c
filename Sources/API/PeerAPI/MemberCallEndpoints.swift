import FeatureKit
import HTTPKit
package import Hummingbird
import LedgerRuntime
package import MemberCalls
import NodeSupport
import ServiceLifecycle

/// The routes of `MemberCalls`: a direct call, a poll for calls, and the reply to a polled one.
extension MemberCallsFeature: NodeFeature, PeerEndpointProvider {
    package static let extensionPoints: [Any.Type] = [
        (any NodeFeature.Type).self, (any PeerEndpointProvider.Type).self,
    ]

    package static func answer(_ call: PeerCall, _ responder: PeerResponder) async throws
        -> Response?
    {
        let node = responder.node
        let limit = MemberCalls.messageBytesMax
        if call.posts(to: "call") {
            return try await responder.exchange(call, limitBytes: limit) { bytes, peer in
                guard node.role?.isPrimary ?? true else {
                    throw NodeError(.unavailable, "this node is not its member's primary")
                }
                return try await node.memberCalls.answerCall(bytes, from: peer.member)
            }
        }
        if call.posts(to: "replies") {
            return try await responder.exchange(call, limitBytes: limit) { bytes, peer in
                try node.memberCalls.takeReply(bytes, from: peer.member)
                return []
            }
        }
        guard call.posts(to: "calls") else { return nil }
        // A poll has no body, and holds none of the memory budget that sharing needs.
        let peer = try await responder.peer(call.certificate, on: call.channel)
        let batch = try await cancelWhenGracefulShutdown {
            try await node.memberCalls.answerPoll(of: peer)
        }
        return Response.json(batch, isFHIR: false)
    }
}

import FeatureKit
import HTTPKit
package import Hummingbird
import LedgerRuntime
package import MemberCalls
import NodeSupport

/// The route of `MemberCalls`.
extension MemberCallsFeature: NodeFeature, PeerEndpointProvider {
    package static let extensionPoints: [Any.Type] = [
        (any NodeFeature.Type).self, (any PeerEndpointProvider.Type).self,
    ]

    package static func answer(_ call: PeerCall, _ responder: PeerResponder) async throws
        -> Response?
    {
        guard call.posts(to: "call") else { return nil }
        let node = responder.node
        return try await responder.exchange(call, limitBytes: MemberCalls.messageBytesMax) {
            bytes, peer in
            guard node.role?.isPrimary ?? true else {
                throw NodeError(.unavailable, "this node is not its member's primary")
            }
            return try await node.memberCalls.answerCall(bytes, from: peer.member)
        }
    }
}

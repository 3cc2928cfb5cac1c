import HTTPKit
import HTTPTypes
package import Hummingbird
package import LedgerRuntime
package import NIOCore
package import NodeSupport

/// A request of another node. Its certificate is not checked yet.
package struct PeerCall: Sendable {
    package let request: Request
    /// In DER.
    package let certificate: [UInt8]
    package let channel: any Channel

    /// Whether it is `POST /peer/v1/NAME`.
    package func posts(to name: Substring) -> Bool {
        request.method == .post
            && RequestTarget(request.head.path ?? "/").path.split(separator: "/") == [
                "peer", "v1", name,
            ]
    }
}

/// A feature with routes between members' nodes.
package protocol PeerEndpointProvider: Feature {
    /// Answers a request; `nil` if the path is not its own. It must authenticate the caller with
    /// `PeerResponder.exchange` or `PeerResponder.peer`.
    static func answer(_ call: PeerCall, _ responder: PeerResponder) async throws -> Response?
}

extension PeerResponder {
    /// Answers one message of a node that is on the ledger.
    ///
    /// Reserves the member's memory budget from before the message is read until the response is
    /// written, since a short request may have a long response.
    package func exchange(
        _ call: PeerCall, limitBytes: Int,
        _ reply: ([UInt8], PeerDirectory.Node) async throws -> [UInt8]
    ) async throws -> Response {
        let request = call.request
        let channel = call.channel
        let peer = try await peer(call.certificate, on: channel)
        let lease = try await sharingRoom.budget(of: peer.member).lease(limitBytes)
        let answer = try await reply([UInt8](buffer: request.body.collect(upTo: limitBytes)), peer)
        var response = Response.bytes([], mediaType: Response.protobuf)
        response.body = ResponseBody(contentLength: answer.count) { writer in
            defer { withExtendedLifetime(lease) {} }
            try await Response.write(ByteBuffer(bytes: answer), to: &writer, on: channel)
            try await writer.finish(nil)
        }
        return response
    }
}

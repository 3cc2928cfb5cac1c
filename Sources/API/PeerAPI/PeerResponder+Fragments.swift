import FeatureKit
import HTTPKit
import Hummingbird
import LedgerRuntime
import NIOCore
import NodeSupport

/// Fragments that this node keeps for other members: a call in the body, a reply in the answer's.
extension PeerResponder {
    func fragments(
        _ request: Request, of peer: PeerDirectory.Node, on channel: any Channel
    ) async throws -> Response {
        let limitBytes = CairnNode.fragmentCallBytesMax
        let room = fragmentRoom.budget(of: peer.member)
        let announced = request.headers[.contentLength].flatMap { Int($0) } ?? limitBytes
        guard announced <= limitBytes else {
            throw NodeError(.tooLarge, "a fragment must not exceed \(limitBytes) bytes")
        }
        let reply = try await room.holding(announced) {
            let call = [UInt8](buffer: try await request.body.collect(upTo: limitBytes))
            return try await node.answer(fragmentCall: call, from: peer)
        }
        return Response(
            status: .ok, headers: [.contentType: Response.octets, .cacheControl: "no-store"],
            body: ResponseBody(contentLength: reply.count) { writer in
                try await room.holding(reply.count) {
                    let bytes = ByteBuffer(bytes: try await reply.bytes())
                    try await Response.write(bytes, to: &writer, on: channel)
                }
                try await writer.finish(nil)
            })
    }
}

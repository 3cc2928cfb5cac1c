import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import NIOCore
import Replication

/// GET /api/v1/ledger/{channel}/snapshot: a snapshot of the ledger, made while it is sent.
extension LedgerHandler {
    func snapshot() async throws -> Response {
        try requireNoQuery()
        try requireMain(for: "snapshots")
        let prepared = try await node.snapshots.prepare()
        return Response(
            status: .ok, headers: [.contentType: Response.octets, .cacheControl: "no-store"],
            body: ResponseBody { writer in
                _ = try await prepared.run { bytes in
                    try await writer.write(ByteBuffer(bytes: bytes))
                }
                try await writer.finish(nil)
            })
    }
}

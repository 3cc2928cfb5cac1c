import FHIR
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import NodeSupport
import Replication

/// This node as a witness of other logs (C2SP tlog-witness), and the timestamps of its own.
extension LedgerHandler {
    /// `add-checkpoint`: cosigns a log's checkpoint if it is consistent with the previous one. The
    /// log's signature is the protocol's only credential.
    func addCheckpoint() async throws -> Response {
        try requireNoQuery()
        return try await call.body.collect(limitBytes: WitnessRequest.bytesMax) { body in
            let request: WitnessRequest
            do throws(MalformedBytes) {
                request = try WitnessRequest(bytes: body)
            } catch {
                throw NodeError(
                    .badRequest, error.description,
                    hint: "send a C2SP tlog-witness add-checkpoint request")
            }
            do {
                let line = try node.witness.add(request)
                return Response.bytes(
                    Array(Checkpoint.lines([line]).utf8), mediaType: Response.text)
            } catch let refusal as Witness.Refusal {
                return try answer(refusal)
            }
        }
    }

    private func answer(_ refusal: Witness.Refusal) throws -> Response {
        switch refusal {
        case .unknownLog: throw NodeError(.notFound, "this witness does not know the log")
        case .notSigned:
            throw NodeError(
                .forbidden, "the checkpoint is not signed with the key this witness has for the log"
            )
        case .oldSizeAbove:
            throw NodeError(.badRequest, "the old size is greater than the checkpoint's size")
        case .inconsistent:
            throw NodeError(
                .unprocessable, "the consistency proof from the old size is invalid")
        case .otherSize(let size), .otherRoot(let size):
            return Response.bytes(
                Array("\(size)\n".utf8), mediaType: "text/x.tlog.size", status: .conflict)
        }
    }

    /// Which checkpoints have a timestamp, the newest first.
    func logTimestamps() throws -> TimestampList {
        let query = try LedgerQuery(call, ["before", "count"])
        let count = try query.count(usual: 20, atMost: GatewayLimits.pageItemsMax)
        try requireMain(for: "timestamps")
        let sizes = node.timestamps.sizes(
            below: try query.number("before") ?? .max, atMost: count)
        return TimestampList(sizes: sizes, before: sizes.count == count ? sizes.last : nil)
    }

    /// The exact bytes of the signed note that was timestamped.
    func stampedCheckpoint() throws -> Response {
        var response = Response.bytes(try kept().note, mediaType: Response.text)
        response.headers[.cacheControl] = "public, max-age=31536000, immutable"
        return response
    }

    /// The authority's response over the SHA-256 of that note (RFC 3161).
    func timestamp() throws -> Response {
        var response = Response.bytes(
            try kept().response, mediaType: "application/timestamp-reply")
        response.headers[.cacheControl] = "public, max-age=31536000, immutable"
        return response
    }

    private func kept() throws -> Timestamps.Kept {
        try requireNoQuery()
        guard let size = UInt64(call.argument(1)), String(size) == call.argument(1) else {
            throw NodeError(.badRequest, "the size must be a non-negative integer")
        }
        try requireMain(for: "timestamps")
        guard let kept = try node.timestamps.kept(size) else {
            throw NodeError(
                .notFound, "no checkpoint of this size has a timestamp",
                hint: "GET …/log/timestamps lists them")
        }
        return kept
    }
}

struct TimestampList: Codable, APIDescribed {
    static let schemaName: String? = "Timestamps"
    let sizes: [UInt64]
    let before: UInt64?
}

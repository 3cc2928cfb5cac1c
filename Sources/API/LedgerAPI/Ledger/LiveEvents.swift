import CivilTime
import Contracts
import FHIR
import FeatureKit
import HTTPKit
package import HTTPTypes
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import NIOCore
import NodeSupport
import Replication
import Synchronization

/// GET /api/v1/ledger/{channel}/events: the chain's head as it moves, as server-sent events.
///
/// `block` events have the height as their id. The stream starts with the newest block, or the
/// newest N with `missed=N`. A client that reconnects with `Last-Event-ID` gets every block after
/// that one, or the newest N of them. `checkpoint` events say which members signed.
extension LedgerHandler {
    func events() throws -> Response {
        let query = try LedgerQuery(call, ["blocks", "missed"])
        let blocks = try query.number("blocks")
        guard blocks != 0 else {
            throw NodeError(.badRequest, "blocks must be a positive integer")
        }
        let missed = try query.number("missed")
        let newest = try ledger.head().header.height
        var next = newest + 1 - min(newest + 1, missed ?? 1)
        if let last = call.header(.lastEventID) {
            guard let height = UInt64(last) else {
                throw NodeError(.badRequest, "Last-Event-ID must be a block height")
            }
            next = max(min(height, newest) + 1, missed == nil ? 0 : next)
        }
        let tenant = try caller.tenant(at: node.identity.member)
        guard let place = handlers.live.enter(tenant) else {
            throw NodeError(.busy, "too many live streams are open", hint: "try again later")
        }
        let follower = LiveFollower(
            node: node, ledger: ledger, lifecycle: handlers.lifecycle, place: place, next: next,
            blocksLeft: blocks,
            caller: try caller, session: call.session, clock: handlers.clock)
        return Response(
            status: .ok,
            headers: [
                .contentType: "text/event-stream", .cacheControl: "no-store",
                .xContentTypeOptions: "nosniff", .accelBuffering: "no",
            ],
            body: ResponseBody { writer in try await follower.run(&writer) })
    }
}

extension HTTPField.Name {
    package static let lastEventID = own("Last-Event-ID")
    /// `no` turns off nginx's response buffering, which would delay events.
    package static let accelBuffering = own("X-Accel-Buffering")
}

/// One stream.
struct LiveFollower: Sendable {
    let node: CairnNode
    let ledger: ChannelLedger
    let lifecycle: GatewayLifecycle
    let place: LiveStreams.Place
    let next: UInt64
    let blocksLeft: UInt64?
    let caller: Caller
    let session: Session?
    let clock: @Sendable () -> UInt64

    /// The interval at which the head is polled.
    private static let pauseMs = 200
    /// Idle polls between keep-alive comments, so that proxies keep the stream open.
    private static let quietLooksMax = 75
    /// A stream ends after this long, so that the client reconnects and is authorised again.
    private static let lifetimeMs = Duration.minutes(15).ms
    /// Most blocks sent per poll. They are read one at a time, so catching up uses constant memory.
    private static let pageBlocks: UInt64 = 64

    /// Sends events until the client disconnects or loses access, or the node stops.
    func run(_ writer: inout any ResponseBodyWriter) async throws {
        var next = next
        var left = blocksLeft ?? .max
        var note = ""
        var quiet = 0
        let endMs = min(clock() + LiveFollower.lifetimeMs, session?.endsMs ?? .max)
        try await write("retry: 1000\n\n", to: &writer)
        while left > 0, lifecycle.phase != .stopping, clock() < endMs,
            try node.people.canAct(caller.person, by: caller.key),
            node.ledgers.admits(caller, to: ledger.name)
        {
            let head = try ledger.head()
            let end = min(head.header.height + 1, next + min(left, LiveFollower.pageBlocks))
            while next < end {
                try await write(try event(next), to: &writer)
                next += 1
                left -= 1
                quiet = 0
            }
            if head.checkpoint.note != note {
                note = head.checkpoint.note
                try await write(try checkpoint(head), to: &writer)
                quiet = 0
            }
            // More blocks are waiting, so do not sleep.
            if left == 0 || next <= head.header.height { continue }
            quiet += 1
            if quiet >= LiveFollower.quietLooksMax {
                try await write(":\n\n", to: &writer)
                quiet = 0
            }
            try await Task.sleep(for: .milliseconds(LiveFollower.pauseMs))
        }
        try await writer.finish(nil)
    }

    private func write(_ text: String, to writer: inout any ResponseBodyWriter) async throws {
        try await writer.write(ByteBuffer(string: text))
    }

    private func event(_ height: UInt64) throws -> String {
        let data = try Response.jsonBytes(BlockSummary(height, ledger.reader))
        return "event: block\nid: \(height)\ndata: \(String(decoding: data, as: UTF8.self))\n\n"
    }

    private func checkpoint(_ head: ChannelHead) throws -> String {
        let checkpoint = head.checkpoint
        let rule = try ledger.finality.rule()
        let cosigners = checkpoint.cosigners(
            try ledger.reader.directory.members().filter { rule.validators.contains($0.id) })
        let behind = try ledger.finality.blocksBehind()
        let members = cosigners.map { cosigner in
            JSONObject([
                "id": "\(cosigner.member.id)", "name": JSONValue.keeping(cosigner.member.name),
                "lag": JSONValue.keeping(FollowWords.cosignature(behind[cosigner.member.id])),
                "atMs": cosigner.atSeconds.map { Int(clamping: CosignedTime.milliseconds($0)) },
            ])
        }
        let event = JSONObject([
            "height": head.header.height, "size": checkpoint.size, "root": "\(checkpoint.root)",
            "required": rule.required, "members": JSONValue.keeping(members),
        ])
        return "event: checkpoint\ndata: \(String(decoding: event.bytes, as: UTF8.self))\n\n"
    }
}

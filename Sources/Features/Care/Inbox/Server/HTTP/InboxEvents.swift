import CairnKit
import NIOCore

/// GET /api/v1/inbox/events: the caller's notices as they occur, as server-sent events.
///
/// An event id is a position in the ledger and the access log, followed by the pending transactions
/// that were announced. A client that sends it as `Last-Event-ID` gets all later events, each once.
extension InboxHandler {
    func inboxEvents() throws -> Response {
        try call.body.requireNone()
        let seconds = try LedgerQuery(call, ["seconds"]).number("seconds")
        var place = try node.access.newestPlace()
        let parts = call.header(.lastEventID)?.split(separator: "_").map(String.init)
        if let parts {
            guard let known = NoticePlace(parts.first ?? "") else {
                throw NodeError(
                    .badRequest, "Last-Event-ID is not an id from this stream",
                    hint: "omit the header")
            }
            place = known
        }
        let request = try reader.request
        guard let seat = handlers.live.enter(request.caller.person) else {
            throw NodeError(.busy, "too many live streams are open", hint: "try again later")
        }
        let now = clock()
        let follower = InboxFollower(
            node: node, lifecycle: handlers.lifecycle, seat: seat, place: place,
            ahead: Set(parts?.dropFirst() ?? []), request: request,
            wantedMs: now + min(seconds ?? .max, InboxFollower.secondsMax) * 1_000,
            endMs: min(now + InboxFollower.secondsMax * 1_000, call.session?.endsMs ?? .max),
            clock: handlers.clock)
        return Response(
            status: .ok,
            headers: [
                .contentType: "text/event-stream", .cacheControl: "no-store",
                .xContentTypeOptions: "nosniff", .accelBuffering: "no",
            ],
            body: ResponseBody { writer in try await follower.run(&writer) })
    }
}

/// Writes one client's event stream.
private struct InboxFollower: Sendable {
    let node: CairnNode
    let lifecycle: GatewayLifecycle
    let seat: LiveStreams.Place
    let place: NoticePlace
    let ahead: Set<String>
    let request: AccessRequest
    /// When the client wants the stream to end. The stream first catches up with the ledger height
    /// at its start: one poll covers only some blocks, so a client that connects rarely would
    /// otherwise fall ever further behind.
    let wantedMs: UInt64
    let endMs: UInt64
    let clock: @Sendable () -> UInt64

    /// A stream ends after this long, and the client must reconnect with a valid credential.
    static let secondsMax: UInt64 = 900
    /// The pause between two polls.
    private static let pauseMs = 250
    /// The number of polls between two keep-alive messages, so that proxies keep the stream open.
    private static let quietLooksMax = 60
    /// The limit on pending transactions in an event id, which must fit in a header. Open alerts
    /// beyond it may be repeated.
    private static let aheadMax = 200

    /// Sends events until the client disconnects, the time limit is reached or the node stops.
    func run(_ writer: inout any ResponseBodyWriter) async throws {
        var place = place
        var ahead = ahead
        var seen = UInt64?.none
        func id() -> String {
            (["\(place)"] + ahead.sorted().prefix(Self.aheadMax)).joined(separator: "_")
        }
        var quiet = 0
        let newest = try node.access.newestPlace().height
        try await write("retry: 1000\nid: \(id())\n\n", to: &writer)
        // The caller is looked up again on each poll, because roles and relationships can end.
        let caller = request.caller
        while try node.people.canAct(caller.person, by: caller.key),
            let listener = try node.access.listener(caller.person, request.purpose)
        {
            let revision = try node.records.revision
            let found = try await node.access.streamedNews(
                after: place, ahead: &ahead, hasWrites: revision != seen, for: listener)
            seen = found.place.height == place.height ? revision : nil
            try await NoticeReader(listener).keep(told: found.news.map(\.notice), to: request)
            for one in found.news {
                let json = JSONObject([
                    "kind": one.notice.kind.rawValue, "atMs": Int(clamping: one.notice.atMs),
                    "about": one.notice.about,
                ])
                let data = String(decoding: json.bytes, as: UTF8.self)
                try await write("event: notice\ndata: \(data)\n\n", to: &writer)
            }
            place = found.place
            quiet += 1
            let now = clock()
            let isOver =
                lifecycle.phase == .stopping || now >= endMs
                || now >= wantedMs && place.height >= newest
            if isOver || !found.news.isEmpty || quiet >= InboxFollower.quietLooksMax {
                // The client remembers an id without data, but shows no event for it.
                try await write("id: \(id())\n\n", to: &writer)
                quiet = 0
            }
            if isOver { break }
            try await Task.sleep(for: .milliseconds(InboxFollower.pauseMs))
        }
        try await writer.finish(nil)
    }

    private func write(_ text: String, to writer: inout any ResponseBodyWriter) async throws {
        try await writer.write(ByteBuffer(string: text))
    }
}

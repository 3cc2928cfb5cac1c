import CairnKit
import NIOCore

/// GET /api/v1/inbox/events: what concerns the caller as it happens, as server-sent events.
///
/// An id is a place in the ledger and the access log, followed by the pending transactions that
/// were announced. A client that sends it as `Last-Event-ID` gets what came since, nothing twice.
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

/// One stream.
private struct InboxFollower: Sendable {
    let node: CairnNode
    let lifecycle: GatewayLifecycle
    let seat: LiveStreams.Place
    let place: NoticePlace
    let ahead: Set<String>
    let request: AccessRequest
    /// When the client wants it to end, once all is told that there was at the beginning: one look
    /// takes in some blocks alone, and who comes seldom would fall ever further behind.
    let wantedMs: UInt64
    let endMs: UInt64
    let clock: @Sendable () -> UInt64

    /// After this long a stream ends and the client comes back, with a credential that still holds.
    static let secondsMax: UInt64 = 900
    /// Between two looks.
    private static let pauseMs = 250
    /// Looks between two signs of life, so that proxies keep the stream open.
    private static let quietLooksMax = 60
    /// Pending transactions in an id, which must fit a header. Further open alerts may repeat.
    private static let aheadMax = 200

    /// Tells until the client is gone, the time is over or the node stops.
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
        // Who they are is looked up anew each time: roles and relationships end.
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
                // An id alone is remembered, and shows nothing.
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

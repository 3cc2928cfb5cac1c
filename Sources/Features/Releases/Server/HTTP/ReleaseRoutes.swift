import AccessPolicy
import FHIR
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import Identity
import LedgerCore
import NodeSupport
import ReleasesContract

/// Files that several people must agree to hand out, and what concerns the caller.
extension Handlers {
    /// POST /api/v1/releases: which record is wanted stands in the body, for addresses are logged.
    func askRelease(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        let caller = try call.requireCaller()
        let (record, card) = try await call.body.collect(
            limitBytes: GatewayLimits.releaseBodyBytesMax
        ) { body in
            guard let root = try? JSONDocument(input: body).root,
                let record = root["record"]?.string, let card = root["card"]?.string
            else {
                throw NodeError(
                    .badRequest, "the body must specify a record and a card",
                    hint: #"send {"record": "Type/id", "card": "-----BEGIN CAIRN CARD-----…"}"#)
            }
            return (record, Array(card.utf8))
        }
        try node.access.requireRoom(forQuestionOf: caller)
        let terms = try node.access.releases.prepare(record, card: card, by: caller.person)
        var writer = JSONWriter()
        writer.beginObject()
        writer.member("terms", "\(terms)")
        writer.member("holder", "\(node.identity.member)")
        writer.endObject()
        return Response.json(writer.bytes, status: .created, isFHIR: false)
    }

    /// POST /api/v1/releases/{id}: the file, once.
    func openRelease(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        try call.body.requireNone()
        guard let id = Digest(hex: call.argument(0)) else {
            throw NodeError(.notFound, "invalid release id", hint: "expected 64 hexadecimal digits")
        }
        let file = try await node.access.releases.open(id, by: try reader(call).request)
        return Response.file(
            mediaType: Envelope.mediaType, status: .ok, headers: [:],
            body: transfer(Response.stream(file, lengthBytes: file.lengthBytes), call))
    }

    /// GET /api/v1/releases: what the caller asked for, and what they are asked about.
    func releases(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        var writer = JSONWriter(capacityBytes: 4_096)
        writer.beginObject()
        writer.key("releases")
        writer.beginArray()
        let person = try call.requireCaller().person
        for asked in try await reader(call).releases() {
            write(try await request(asked, for: person), to: &writer)
        }
        writer.endArray()
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    private func write(_ request: FileRequest, to writer: inout JSONWriter) {
        let (asked, entry) = (request.asked, request.asked.entry)
        writer.beginObject()
        writer.member("text", "\(request.question) \(request.standing)")
        writer.member("id", "\(asked.id)")
        writer.member("standing", asked.standing.rawValue)
        writer.key("awaitsYou")
        writer.boolean(asked.awaitsYou)
        if let file = asked.file { writer.member("file", file) }
        writer.member("person", Hex.encode(entry.person))
        writer.member("member", Hex.encode(entry.member))
        writer.member("holder", Hex.encode(entry.asked.holder))
        writer.member("purpose", entry.asked.purpose)
        writer.key("sinceMs")
        writer.integer(Int(clamping: entry.sinceMs))
        writer.key("untilMs")
        writer.integer(
            Int(clamping: asked.standing == .approved ? entry.openUntilMs : entry.asked.untilMs))
        writer.key("answers")
        writer.beginArray()
        for stamp in entry.stamps {
            writer.beginObject()
            writer.member("person", Hex.encode(stamp.person))
            writer.member("says", stamp.refusal.isEmpty ? "yes" : "no")
            if !stamp.refusal.isEmpty { writer.member("reason", stamp.refusal) }
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
    }
}

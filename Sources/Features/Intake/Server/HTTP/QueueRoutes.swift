import AccessPolicy
import FHIR
import FHIRAPI
import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import NIOCore
import NodeSupport
import RecordStore
import Vault

/// `/api/v1/intake`.
extension Handlers {
    static let intakeItemsUsual = 100
    /// Each is a record to open.
    static let intakeItemsMax = 1_000

    func intakeQueue(_ call: Call) async throws -> Response {
        let parameters = FHIRParameters(try call.parameters())
        try parameters.requireOnly(["count"])
        guard let count = Int(parameters.value("count") ?? "\(Self.intakeItemsUsual)"),
            (1...Self.intakeItemsMax).contains(count)
        else { throw NodeError(.badRequest, "count must be from 1 to \(Self.intakeItemsMax)") }
        let reader = try reader(call).forQueue
        let found = try node.intake.waiting(for: reader, atMost: count + 1)
        var writer = JSONWriter()
        writer.beginObject()
        writer.key("items")
        try await node.intake.open(found.prefix(count), reader).map(\.json).write(to: &writer)
        writer.key("more")
        writer.boolean(found.count > count)
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    func intakeItem(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        let item = try await QueueItem.read(call.argument(0), try reader(call).forQueue)
        return Response.json(item.json.bytes, isFHIR: false)
    }

    func intakeContent(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        let reader = try reader(call).forQueue
        let content = try await QueueItem.read(call.argument(0), reader).content
        let body: ResponseBody
        if content.sizeBytes > IntakeService.fileBytesMax {
            let file = try await reader.file(id: content.id)
            body = Response.stream(
                try reader.stream(file, range: 0..<file.sizeBytes), lengthBytes: file.sizeBytes)
        } else {
            body = ResponseBody(byteBuffer: ByteBuffer(bytes: try await content.read(reader)))
        }
        return Response.file(mediaType: Response.octets, status: .ok, headers: [:], body: body)
    }

    func replayIntakeItem(_ call: Call) async throws -> Response {
        try await withIntakeBody(call, ["patient", "new_patient", "content"]) { body in
            let correction = Correction(
                patient: body["patient"]?.string, createsPatient: body["new_patient"]?.bool == true,
                content: body["content"]?.string.flatMap(Base64.decode))
            guard body["content"] == nil || correction.content?.isEmpty == false else {
                throw NodeError(.unprocessable, "content must be base64, and not empty")
            }
            return try await node.intake.replay(
                call.argument(0), correction, as: try reader(call).forQueue
            )
            .json
        }
    }

    func discardIntakeItem(_ call: Call) async throws -> Response {
        try await withIntakeBody(call, ["reason", "patient"]) { body in
            guard let reason = body["reason"]?.string.flatMap(Self.plain) else {
                throw NodeError(.unprocessable, "give a reason of one line, up to 500 bytes")
            }
            return try await node.intake.discard(
                call.argument(0), because: reason, patient: body["patient"]?.string,
                as: try reader(call).forQueue
            ).json
        }
    }

    private func withIntakeBody(
        _ call: Call, _ names: [String], _ use: (JSONView) async throws -> JSONObject
    ) async throws -> Response {
        try requireNoQuery(call)
        try ContentNegotiation.requireJSONBody(call)
        return try await call.body.collect(limitBytes: GatewayLimits.jsonBodyBytesMax) { bytes in
            guard let body = try? JSONDocument(input: bytes).root, body.kind == .object,
                body.members.allSatisfy({ key, value in
                    names.contains(key.string ?? "")
                        && (key.isString("new_patient") ? value.bool != nil : value.string != nil)
                })
            else {
                throw NodeError(
                    .badRequest,
                    "expected a JSON object with only: \(names.joined(separator: ", "))")
            }
            return Response.json(try await use(body).bytes, isFHIR: false)
        }
    }
}

extension QueueItem {
    var json: JSONObject {
        JSONObject([
            "id": id, "status": "\(state)", "format": format, "title": title, "source": origin,
            "received": Instant.format(receivedMs), "reason": reason, "corrected": corrected != nil,
            "patient": patient, "record": reference,
        ])
    }
}

import HTTPKit
import HTTPTypes
import Hummingbird
import NodeSupport
import RecordStore

/// POST and PUT under /fhir/Binary: any media type but FHIR JSON is a file, taken as it comes and
/// never held whole.
extension Handlers {
    func createBinary(_ call: Call) async throws -> Response {
        if ContentNegotiation.isFHIRJSONBody(call) {
            return try await create(call.named("Binary"))
        }
        return try await upload(call, id: nil)
    }

    func updateBinary(_ call: Call) async throws -> Response {
        let id = try call.resourceID(0)
        try call.requireNoIfNoneMatch()
        if ContentNegotiation.isFHIRJSONBody(call) {
            return try await update(call.named("Binary"))
        }
        return try await upload(call, id: id)
    }

    private func upload(_ call: Call, id: String?) async throws -> Response {
        try FHIRParameters(try call.parameters()).requireOnly([])
        guard call.header(.ifNoneExist) == nil else {
            throw NodeError(
                .badRequest, "a file cannot be created conditionally",
                hint: "use Idempotency-Key to make retries safe")
        }
        let mediaType = call.header(.contentType) ?? Response.octets
        guard BinaryResource.isPlain(mediaType) else {
            throw NodeError(.badRequest, "Content-Type is longer than 255 bytes or not plain text")
        }
        let limit = records.files.bytesMax
        if let announced = call.body.announcedBytes, UInt64(clamping: announced) > limit {
            throw NodeError(.tooLarge, "a file must not exceed \(limit) bytes")
        }
        if let isLast = UploadFields.flag(call.header(.uploadComplete)),
            !isLast || call.header(.idempotencyKey) == nil
        {
            return try await beginUpload(call, id: id, mediaType: mediaType, isLast: isLast)
        }
        let request = try writeRequest(call)
        if let earlier = try await records.earlierFile(id: id, mediaType: mediaType, request) {
            // Taken off the connection and compared, not stored again.
            try await receive(call) { try await earlier.compare($0) }
            return try await answer(try await earlier.finish(), call, isFile: true)
        }
        let file = try await records.beginFile(
            id: id, mediaType: mediaType, ifMatch: call.header(.ifMatch), request)
        do {
            // Returns only when the body was complete and had the signed digest.
            try await receive(call) { try await file.append($0) }
        } catch {
            await file.abandon()
            throw error
        }
        return try await answer(try await file.finish(), call, isFile: true)
    }
}

extension Call {
    /// The same call with the resource type in front of its arguments, for routes that name it.
    func named(_ type: String) -> Call {
        var call = self
        call.arguments = [type] + arguments
        return call
    }
}

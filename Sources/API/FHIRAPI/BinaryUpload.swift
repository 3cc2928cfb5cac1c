import HTTPKit
import HTTPTypes
import Hummingbird
import NodeSupport
import RecordStore

/// POST and PUT under /fhir/Binary. A file is taken as it comes; only JSON that is short enough to
/// be a Binary resource is held whole.
extension FHIRHandler {
    /// Hands a body over piece by piece, and returns when it was complete.
    private typealias Pieces = (_ take: ([UInt8]) async throws -> Void) async throws -> Void

    func createBinary() async throws -> Response {
        try await writeBinary(id: nil)
    }

    func updateBinary() async throws -> Response {
        let id = try call.resourceID(0)
        try call.requireNoIfNoneMatch()
        return try await writeBinary(id: id)
    }

    private func writeBinary(id: String?) async throws -> Response {
        guard BinaryBody.mayBeResource(call) else {
            let mediaType = try fileType()
            if let isLast = UploadFields.flag(call.header(.uploadComplete)),
                !isLast || call.header(.idempotencyKey) == nil
            {
                return try await beginUpload(id: id, mediaType: mediaType, isLast: isLast)
            }
            return try await upload(id: id) { try await handlers.receive(call, $0) }
        }
        let limit = GatewayLimits.jsonBodyBytesMax
        guard ContentNegotiation.isFHIRJSONBody(call) || call.body.announcedBytes ?? .max <= limit
        else { return try await writeLongJSON(id: id) }
        return try await call.body.collect(limitBytes: limit) {
            try await writeBinary(id: id, body: $0)
        }
    }

    private func writeBinary(id: String?, body: [UInt8]) async throws -> Response {
        guard BinaryBody.isResource(body, call) else {
            return try await upload(id: id) { try await $0(body) }
        }
        try call.fhirParameters().requireOnly([])
        try ContentNegotiation.requireJSONBody(call)
        let request = try writeRequest()
        guard let id else {
            let outcome = try await records.create(
                type: "Binary", body: body, ifNoneExist: try call.ifNoneExist(), request)
            return try await answer(outcome)
        }
        let outcome = try await records.update(
            type: "Binary", id: id, body: body, ifMatch: call.header(.ifMatch), request)
        return try await answer(outcome)
    }

    /// Plain JSON that is long, or of unknown length: it is held until it ends, or is known to
    /// outgrow a resource and goes on as a file.
    private func writeLongJSON(id: String?) async throws -> Response {
        let heldMax =
            call.body.announcedBytes == nil ? GatewayLimits.jsonBodyBytesMax : BinaryBody.startBytes
        var held: [UInt8] = []
        var sink: FileSink?
        do {
            try await handlers.receive(call) { piece in
                if let sink { return try await sink.append(piece) }
                held += piece
                guard held.count > heldMax else { return }
                try BinaryBody.requireFile(startingWith: held)
                sink = try await self.sink(id: id)
                try await sink?.append(held)
                held = []
            }
        } catch {
            await sink?.abandon()
            throw error
        }
        guard let sink else { return try await writeBinary(id: id, body: held) }
        return try await answer(try await sink.finish(), isFile: true)
    }

    private func upload(id: String?, _ pieces: Pieces) async throws -> Response {
        let sink = try await sink(id: id)
        do {
            // Returns only when the body was complete and had the signed digest.
            try await pieces { try await sink.append($0) }
        } catch {
            await sink.abandon()
            throw error
        }
        return try await answer(try await sink.finish(), isFile: true)
    }

    private func sink(id: String?) async throws -> FileSink {
        let mediaType = try fileType()
        let request = try writeRequest()
        if let earlier = try await RepeatedFile(records, id: id, mediaType: mediaType, request) {
            return .repeated(earlier)
        }
        return .new(
            try FileUpload(
                records, id: id, mediaType: mediaType, ifMatch: call.header(.ifMatch), request))
    }

    /// Validates a file upload's parameters and headers, and returns its media type.
    private func fileType() throws -> String {
        try parameters.requireOnly([])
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
        return mediaType
    }
}

/// Where the bytes of a file go.
private enum FileSink {
    case new(FileUpload)
    /// A retry under an earlier idempotency key: the bytes are compared, not stored again.
    case repeated(RepeatedFile)

    func append(_ bytes: [UInt8]) async throws {
        switch self {
        case .new(let file): try await file.append(bytes)
        case .repeated(let earlier): try await earlier.compare(bytes)
        }
    }

    func abandon() async {
        if case .new(let file) = self { await file.abandon() }
    }

    func finish() async throws -> WriteOutcome {
        switch self {
        case .new(let file): try await file.finish()
        case .repeated(let earlier): try await earlier.finish()
        }
    }
}

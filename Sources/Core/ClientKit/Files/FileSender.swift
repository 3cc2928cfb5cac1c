import LedgerCore

/// Uploads a file in parts and resumes after a failure, as a client of
/// draft-ietf-httpbis-resumable-upload. The author signs the whole file.
package struct FileSender: Sendable {
    private let client: CairnHTTPClient
    private let stamps: StampBuilder

    /// Most consecutive failures, retried with backoff for a minute or two.
    private static let failuresMax = 12

    package init(client: CairnHTTPClient, stamps: StampBuilder) {
        // No automatic retries: after a failure, the upload's offset is queried first.
        var once = client
        once.retries = .never
        self.client = once
        self.stamps = stamps
    }

    /// The file to upload.
    package struct File: Sendable {
        let path: String
        let mediaType: String
        /// The FHIR id of the Binary; `nil` for a new one.
        let id: String?

        package init(path: String, mediaType: String, id: String? = nil) {
            self.path = path
            self.mediaType = mediaType
            self.id = id
        }
    }

    /// The progress of an upload.
    package struct Progress: Sendable {
        /// The upload's id, for resuming it.
        package let upload: String
        package let sentBytes: Int
        package let totalBytes: Int
    }

    /// Uploads a whole file.
    ///
    /// - Parameters:
    ///   - upload: an unfinished upload of the same file to resume.
    ///   - report: called at the start and after each part.
    /// - Returns: the response that a single request would have received.
    package func send(
        _ file: File, resuming upload: String? = nil, report: (Progress) -> Void
    ) async throws -> ClientResponse {
        let opened = try OpenFile(file.path)
        var sending: Sending
        if let upload {
            sending = try await find(upload, file)
        } else {
            sending = try await begin(file, opened.sizeBytes)
        }
        var size = PartSize()
        var failures = 0
        while true {
            report(
                Progress(
                    upload: sending.id, sentBytes: sending.offset, totalBytes: opened.sizeBytes))
            do {
                let start = ContinuousClock.now
                let answer = try await sendPart(of: opened, &sending, atMost: size.bytes)
                if let answer { return answer }
                size.note(took: ContinuousClock.now - start)
                failures = 0
            } catch let error as ClientError {
                guard error.mayPass, failures < Self.failuresMax else { throw error }
                failures += 1
                size.noteFailure()
                let pause = RetryPlan().pauseMs(
                    after: failures, retryAfterSeconds: nil, random: Double.random(in: 0..<1))
                try await Task.sleep(for: .milliseconds(pause))
                // If the server is still down, the next part fails and is retried.
                if let status = try? await status(sending.id) { sending.offset = status.offset }
            }
        }
    }

    private struct Sending {
        let id: String
        var offset: Int
        let stamp: StampBuilder.Pending
        let commitment: Commitment
        /// Read and hashed while the part before it was sent.
        var ahead: Part?
    }

    private struct Part: Sendable {
        let offset: Int
        let bytes: [UInt8]
        let digest: Digest

        init(of file: OpenFile, at offset: Int, atMost count: Int) throws(ClientError) {
            self.offset = offset
            bytes = try file.read(at: offset, max: count)
            digest = Digest.sha256(bytes)
        }
    }

    private static func target(_ id: String) -> String {
        "/api/v1/uploads/\(RequestTarget.segment(id))"
    }

    private func begin(_ file: File, _ sizeBytes: Int) async throws -> Sending {
        var stamp = stamps.begin()
        while true {
            let commitment = try FileDigest.commitment(path: file.path, secret: stamp.secret)
            let request = ClientRequest(
                file.id == nil ? .post : .put,
                "/fhir/Binary" + (file.id.map { "/" + RequestTarget.segment($0) } ?? ""),
                headers: [
                    ("Content-Type", file.mediaType), ("Upload-Complete", "?0"),
                    ("Upload-Length", String(sizeBytes)),
                    ("Cairn-Stamp", try stamp.again().finish(commitment).header),
                ])
            do {
                let location = try await client.send(request).header("location")
                guard let id = location?.split(separator: "/").last else {
                    throw ClientError.unexpected(
                        what: "the Location header of the new upload is missing")
                }
                return Sending(id: String(id), offset: 0, stamp: stamp, commitment: commitment)
            } catch ClientError.follows(let record, let version, let answer) {
                let follows = StampedRequest.Follows(record: record, version: version)
                guard stamp.request.follows != follows else {
                    throw ClientError.follows(record: record, version: version, answer)
                }
                stamp = stamps.begin(follows: follows)
            }
        }
    }

    private func find(_ id: String, _ file: File) async throws -> Sending {
        let status = try await status(id)
        guard let stamp = status.stamp else {
            throw ClientError.unexpected(
                what: "the upload was started without a signature, or is already complete")
        }
        let pending = stamps.begin(again: stamp)
        return Sending(
            id: id, offset: status.offset, stamp: pending,
            commitment: try FileDigest.commitment(path: file.path, secret: pending.secret))
    }

    private func status(_ id: String) async throws -> (offset: Int, stamp: StampedRequest?) {
        let answer = try await client.send(ClientRequest(.get, Self.target(id)))
        guard let offset = answer.header("upload-offset").flatMap({ Int($0) }), offset >= 0 else {
            throw ClientError.unexpected(what: "the Upload-Offset header is missing")
        }
        return (offset, try answer.header("cairn-stamp").map { try StampedRequest(header: $0) })
    }

    /// Sends the next part. Returns the response only for the last part.
    private func sendPart(
        of file: OpenFile, _ sending: inout Sending, atMost bytes: Int
    ) async throws -> ClientResponse? {
        let ahead = sending.ahead.take().flatMap { $0.offset == sending.offset ? $0 : nil }
        let part = try ahead ?? Part(of: file, at: sending.offset, atMost: bytes)
        let end = sending.offset + part.bytes.count
        let isLast = end >= file.sizeBytes
        // Otherwise the loop would send empty parts forever.
        guard isLast || !part.bytes.isEmpty else {
            throw ClientError.file(path: file.path, cause: "was truncated during the upload")
        }
        var headers = [
            (name: "Content-Type", value: "application/partial-upload"),
            (name: "Upload-Offset", value: String(sending.offset)),
            (name: "Upload-Complete", value: isLast ? "?1" : "?0"),
        ]
        if isLast {
            // Sign again: the first signature may have expired.
            let stamp = try sending.stamp.again().finish(sending.commitment)
            headers.append((name: "Cairn-Stamp", value: stamp.header))
        }
        let request = ClientRequest(
            .patch, Self.target(sending.id), headers: headers,
            body: part.bytes.isEmpty ? .none : .bytes(part.bytes, digest: part.digest))
        async let response = client.send(request)
        // A failed read-ahead is repeated, and throws, when that part is due.
        let next = isLast ? nil : try? Part(of: file, at: end, atMost: bytes)
        let answer = try await response
        sending.ahead = next
        sending.offset = end
        return isLast ? answer : nil
    }
}

/// The upload part size, adapted so that a part takes several seconds. Two parts are in memory, the
/// server syncs its disks after each, and an interrupted part is resent in full.
struct PartSize {
    private(set) var bytes = 8 * 1024 * 1024
    /// Three packs. From 32 MiB on, the allocator would map fresh pages for each part.
    static let most = 24 * 1024 * 1024
    static let least = 1024 * 1024

    /// Adapts to the duration of a successful part.
    mutating func note(took time: Duration) {
        if time < .seconds(10) { bytes = min(2 * bytes, PartSize.most) }
        if time > .seconds(30) { noteFailure() }
    }

    /// Halves the size after a failed part.
    mutating func noteFailure() { bytes = max(bytes / 2, PartSize.least) }
}

extension ClientError {
    /// Whether a retry may succeed: no response, a server error or an offset conflict. A full disk
    /// (507) is not transient.
    var mayPass: Bool {
        switch self {
        case .unreachable: true
        case .server(let status, _): status != 507
        case .refused(let status, _): status == 409
        case .notFound, .follows, .unexpected, .file: false
        }
    }
}

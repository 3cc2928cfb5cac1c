import LedgerCore

/// Sends a file in parts, and goes on where a connection or the server broke off: the client's side
/// of draft-ietf-httpbis-resumable-upload. The author stamps the whole.
package struct FileSender: Sendable {
    private let client: CairnHTTPClient
    private let stamps: StampBuilder

    /// Failures one after the other, each waited for a little longer: a minute or two.
    private static let failuresMax = 12

    package init(client: CairnHTTPClient, stamps: StampBuilder) {
        // Each request is made once: what came of it is asked for.
        var once = client
        once.retries = .never
        self.client = once
        self.stamps = stamps
    }

    /// What is sent.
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

    /// How far it is.
    package struct Progress: Sendable {
        /// The upload's id, by which it can be gone on with.
        package let upload: String
        package let sentBytes: Int
        package let totalBytes: Int
    }

    /// Sends a file to its end.
    ///
    /// - Parameters:
    ///   - upload: an unfinished upload of the same file to go on with.
    ///   - report: called at the beginning and after each part.
    /// - Returns: the answer that a single request would have had.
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
        var (size, failures) = (PartSize(), 0)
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
                // Where it does not answer yet, the next part fails as this one did.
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

    /// Sends the next part. Returns the answer to the last one.
    private func sendPart(
        of file: OpenFile, _ sending: inout Sending, atMost bytes: Int
    ) async throws -> ClientResponse? {
        let ahead = sending.ahead.take().flatMap { $0.offset == sending.offset ? $0 : nil }
        let part = try ahead ?? Part(of: file, at: sending.offset, atMost: bytes)
        let end = sending.offset + part.bytes.count
        let isLast = end >= file.sizeBytes
        // Otherwise nothing would be sent, for ever.
        guard isLast || !part.bytes.isEmpty else {
            throw ClientError.file(path: file.path, cause: "was truncated during the upload")
        }
        var headers = [
            (name: "Content-Type", value: "application/partial-upload"),
            (name: "Upload-Offset", value: String(sending.offset)),
            (name: "Upload-Complete", value: isLast ? "?1" : "?0"),
        ]
        if isLast {
            // The first stamp's window may have ended meanwhile.
            let stamp = try sending.stamp.again().finish(sending.commitment)
            headers.append((name: "Cairn-Stamp", value: stamp.header))
        }
        let request = ClientRequest(
            .patch, Self.target(sending.id), headers: headers,
            body: part.bytes.isEmpty ? .none : .bytes(part.bytes, digest: part.digest))
        async let response = client.send(request)
        // What fails here fails again when its turn comes.
        let next = isLast ? nil : try? Part(of: file, at: end, atMost: bytes)
        let answer = try await response
        sending.ahead = next
        sending.offset = end
        return isLast ? answer : nil
    }
}

/// How much goes at once. Two parts are in memory, the server syncs its disks after each, and one
/// that breaks off is sent again whole: so it follows what the connection brings in some seconds.
struct PartSize {
    private(set) var bytes = 8 * 1024 * 1024
    /// Three packs. From 32 MiB on, the allocator would map fresh pages for each part.
    static let most = 24 * 1024 * 1024
    static let least = 1024 * 1024

    /// A part was taken.
    mutating func note(took time: Duration) {
        if time < .seconds(10) { bytes = min(2 * bytes, PartSize.most) }
        if time > .seconds(30) { noteFailure() }
    }

    /// A part broke off.
    mutating func noteFailure() { bytes = max(bytes / 2, PartSize.least) }
}

extension ClientError {
    /// Whether the same may succeed in a while: nobody answers, or the upload stands elsewhere. A
    /// full disk does not mend itself.
    var mayPass: Bool {
        switch self {
        case .unreachable: true
        case .server(let status, _): status != 507
        case .refused(let status, _): status == 409
        case .notFound, .follows, .unexpected, .file: false
        }
    }
}

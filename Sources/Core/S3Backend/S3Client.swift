import AsyncHTTPClient
import CivilTime
import Crypto
import FHIRXML
import Glibc
import LedgerCore
import NIOCore
import NIOHTTP1
import Vault

/// Requests to one bucket: signed, bounded in time and size, and repeated where that may help.
struct S3Client: Sendable {
    struct Request: Sendable {
        var method: HTTPMethod
        /// The object key; empty for requests to the bucket itself.
        var key = ""
        var query: [(name: String, value: String)] = []
        var headers: [(name: String, value: String)] = []
        var body: ArraySlice<UInt8> = []
        /// The answer's body may not be larger.
        var answerBytesMax = 64 * 1024
    }

    struct Answer: Sendable {
        let status: Int
        let headers: HTTPHeaders
        let body: [UInt8]
        /// The code in the body of an error, such as `NoSuchKey`.
        let code: String?

        init(status: Int, headers: HTTPHeaders, body: [UInt8], method: HTTPMethod) {
            self.status = status
            self.headers = headers
            self.body = body
            // CompleteMultipartUpload can fail after it has sent status 200. The body of a
            // successful GET is an object, whatever it looks like.
            let root = status >= 400 || method == .POST ? XMLTree(s3Response: body) : nil
            let text = root?.name == "Error" ? root?["Code"]?.text : nil
            code = text.map { String($0.prefix(64).filter { $0.isASCII && $0.isLetter }) }
        }

        /// Status and error code, for messages.
        var summary: String { "status \(status) (\(code ?? "no error code"))" }
    }

    let bucket: S3Bucket
    let credentials: S3CredentialSource
    /// The backend, for errors.
    let place: String

    /// A process-wide client for all buckets; it pools connections by host.
    private static let http = client(silence: .seconds(Int64(Limits.silenceSeconds)))
    /// The client for requests with a body. It has no read timeout, which would start when the body
    /// is handed over and abort slow uploads.
    private static let uploads = client(silence: nil)

    /// Redirections are not followed: what was signed for one host is for no other.
    private static func client(silence: TimeAmount?) -> HTTPClient {
        var configuration = HTTPClient.Configuration(
            redirectConfiguration: .disallow,
            timeout: .init(connect: .seconds(5), read: silence))
        configuration.httpVersion = .http1Only
        configuration.connectionPool.retryConnectionEstablishment = false
        configuration.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = 32
        return HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
    }

    /// Sends a request, retrying transient failures.
    ///
    /// Throws `away` after the last attempt or without credentials, and `damaged` for an oversized
    /// response.
    func send(_ request: Request) async throws -> Answer {
        var attempt = 1
        while true {
            let problem: String
            do {
                let answer = try await sendOnce(request)
                guard answer.isPassing else { return answer }
                problem = answer.summary
            } catch let error as VaultError {
                throw error
            } catch {
                try Task.checkCancellation()
                problem = S3Problem.text(error)
            }
            guard attempt < Limits.attempts else {
                throw VaultError.away(place: place, reason: problem)
            }
            try await Task.sleep(for: .milliseconds(Self.pauseMilliseconds(after: attempt)))
            attempt += 1
        }
    }

    /// Exponential backoff with full jitter, so that callers do not retry together.
    static func pauseMilliseconds(
        after attempt: Int, random: Double = .random(in: 0..<1)
    ) -> Int {
        Int(Double(Limits.pauseMilliseconds << min(attempt, 6)) * random)
    }

    private func sendOnce(_ request: Request) async throws -> Answer {
        let seconds = Limits.attemptSeconds + request.body.count / Limits.leastBytesPerSecond
        let deadline = NIODeadline.now() + .seconds(Int64(seconds))
        let response = try await (request.body.isEmpty ? Self.http : Self.uploads).execute(
            try signed(request, time: Self.time()), deadline: deadline)
        var body: [UInt8] = []
        for try await part in response.body {
            body.append(contentsOf: part.readableBytesView)
            guard body.count <= request.answerBytesMax else {
                throw VaultError.damaged(
                    place: place, reason: "the response exceeds the size limit")
            }
            guard NIODeadline.now() < deadline else { throw HTTPClientError.deadlineExceeded }
        }
        return Answer(
            status: Int(response.status.code), headers: response.headers, body: body,
            method: request.method)
    }

    /// `time`: as in `x-amz-date`.
    func signed(_ request: Request, time: String) throws -> HTTPClientRequest {
        let credentials: S3Credentials
        do { credentials = try self.credentials.read() } catch VaultError.refused(let reason) {
            throw VaultError.away(place: place, reason: reason)
        }
        let payload = request.body.withUnsafeBytes { SHA256.hash(data: $0) }
        let path = bucket.path(request.key)
        var signing = SignatureV4.Request(
            method: request.method.rawValue, path: path, query: request.query,
            headers: request.headers, payload: Hex.encode(Array(payload)))
        signing.headers += [
            ("host", bucket.authority), ("x-amz-date", time),
            ("x-amz-content-sha256", signing.payload),
        ]
        if let token = credentials.sessionToken {
            signing.headers.append(("x-amz-security-token", token))
        }
        let signature = SignatureV4(credentials: credentials, region: bucket.region)
            .authorization(signing, time: time)
        var prepared = HTTPClientRequest(
            url: bucket.url(path: path, query: SignatureV4.queryText(request.query)))
        prepared.method = request.method
        for (name, value) in signing.headers + [("authorization", signature)] {
            prepared.headers.add(name: name, value: value)
        }
        prepared.headers.add(name: "user-agent", value: "cairn")
        if !request.body.isEmpty { prepared.body = .bytes(ByteBuffer(bytes: request.body)) }
        return prepared
    }

    /// Now, as `20130524T000000Z`.
    static func time() -> String {
        let now = CivilDateTime(ms: Int64(Glibc.time(nil)) * 1_000)
        return "\(now.date)T\(now.clock)Z".filter { $0 != "-" && $0 != ":" }
    }
}

package import AsyncHTTPClient
import NIOCore
package import NIOHTTP1
import NIOPosix
import Vault

/// One request to a storage service, bounded in time and size.
package enum HTTPExchange {
    /// A process-wide client for all backends; it pools connections by host.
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

    /// Sends a request once. Throws `damaged` for an oversized response.
    ///
    /// - Parameter place: the backend, for errors.
    package static func send(
        _ request: HTTPClientRequest, body: ArraySlice<UInt8>, answerBytesMax: Int, place: String
    ) async throws -> (status: Int, headers: HTTPHeaders, body: [UInt8]) {
        var request = request
        request.headers.add(name: "user-agent", value: "cairn")
        if !body.isEmpty { request.body = .bytes(ByteBuffer(bytes: body)) }
        let seconds = Limits.attemptSeconds + body.count / Limits.leastBytesPerSecond
        let deadline = NIODeadline.now() + .seconds(Int64(seconds))
        let client = body.isEmpty ? http : uploads
        let response = try await client.execute(request, deadline: deadline)
        var answer: [UInt8] = []
        for try await part in response.body {
            answer.append(contentsOf: part.readableBytesView)
            guard answer.count <= answerBytesMax else {
                throw VaultError.damaged(
                    place: place, reason: "the response exceeds the size limit")
            }
            guard NIODeadline.now() < deadline else { throw HTTPClientError.deadlineExceeded }
        }
        return (Int(response.status.code), response.headers, answer)
    }

    /// A failed connection in a few words, without names of types and without what was sent.
    package static func text(_ error: any Error) -> String {
        switch error {
        case let error as HTTPClientError where error == .connectTimeout: "the connection timed out"
        case let error as HTTPClientError
        where [.readTimeout, .deadlineExceeded, .getConnectionFromPoolTimeout].contains(error):
            "the request timed out"
        case let error as HTTPClientError where error == .remoteConnectionClosed:
            "it closed the connection"
        case let error as NIOConnectionError:
            error.connectionErrors.first.map { text($0.error) } ?? "its host name does not resolve"
        case let error as IOError where error.errnoCode == ECONNREFUSED: "connection refused"
        default: "the connection failed"
        }
    }
}

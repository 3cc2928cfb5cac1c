import NIOCore
import Synchronization

/// Downloads a file, resuming with range requests after a failure (RFC 9110, section 14).
package struct FileReceiver: Sendable {
    private let client: CairnHTTPClient

    /// Most consecutive failures, retried with backoff.
    private static let failuresMax = 8

    package init(client: CairnHTTPClient) { self.client = client }

    private struct State {
        var bytes = 0
        /// Length and ETag from the first response.
        var totalBytes: Int?
        var tag: String?
    }

    /// Streams a resource's bytes to `sink`, each once and in order.
    ///
    /// - Parameter target: path and query of a Binary.
    package func receive(
        _ target: String, into sink: @Sendable ([UInt8]) async throws -> Void
    ) async throws {
        let state = Mutex(State())
        var failures = 0
        while true {
            let before = state.withLock { $0 }
            do {
                try await client.download(
                    FileReceiver.request(target, before),
                    head: { answer in try state.withLock { try FileReceiver.check(answer, &$0) } }
                ) { piece in
                    let bytes = Array(piece.readableBytesView)
                    try await sink(bytes)
                    state.withLock { $0.bytes += bytes.count }
                }
                return
            } catch let error as ClientError {
                let now = state.withLock { $0 }
                if now.bytes == now.totalBytes { return }
                if now.bytes > before.bytes { failures = 0 }
                guard now.tag != nil, error.mayPass, failures < Self.failuresMax else {
                    throw error
                }
                failures += 1
                let pause = RetryPlan().pauseMs(
                    after: failures, retryAfterSeconds: nil, random: Double.random(in: 0..<1))
                try await Task.sleep(for: .milliseconds(pause))
            }
        }
    }

    private static func request(_ target: String, _ state: State) -> ClientRequest {
        var request = ClientRequest(.get, target, headers: [("Accept", "*/*")])
        if state.bytes > 0, let tag = state.tag {
            request.headers += [("Range", "bytes=\(state.bytes)-"), ("If-Range", tag)]
        }
        return request
    }

    private static func check(_ answer: ClientResponse, _ state: inout State) throws {
        guard state.bytes > 0 else {
            state.tag = answer.header("etag")
            state.totalBytes = answer.header("content-length").flatMap { Int($0) }
            return
        }
        guard answer.status == 206,
            answer.header("content-range")?.hasPrefix("bytes \(state.bytes)-") == true
        else { throw ClientError.unexpected(what: "the file changed during the download") }
    }
}

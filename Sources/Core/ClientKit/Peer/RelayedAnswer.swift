import AsyncHTTPClient
package import NIOCore
import NIOHTTP1

/// Another node's answer, whose body is still to come.
package struct RelayedAnswer: Sendable {
    let response: HTTPClientResponse

    /// The HTTP status code.
    package var status: Int { Int(response.status.code) }

    /// All header fields, in order.
    package var headers: [(name: String, value: String)] { Array(response.headers) }

    /// The first value of a header field.
    package func header(_ name: String) -> String? { response.headers.first(name: name) }

    /// Streams the body to `take`. May be called once.
    package func forEach(_ take: (ByteBuffer) async throws -> Void) async throws {
        for try await piece in response.body { try await take(piece) }
    }
}

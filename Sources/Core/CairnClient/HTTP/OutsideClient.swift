import AsyncHTTPClient
import NIOCore
import NIOHTTP1
import NIOPosix

/// Posts to services outside of the network: witnesses, timestamp authorities, and where staff have
/// their accounts. It follows no redirection, and gives whatever answer comes.
///
/// Whoever makes one calls ``shutdown()``.
package struct OutsideClient: Sendable {
    private let http: HTTPClient
    /// Tells people at addresses of theirs.
    package let notices: NoticeClient
    /// The operator's mail server, where there is one.
    package let mail: MailServer?

    private static let connectTimeout = TimeAmount.seconds(5)
    /// Until the answer begins: these services answer within a second.
    private static let deadline = TimeAmount.seconds(10)

    package init(notices: NoticeClient = NoticeClient(), mail: MailServer? = nil) {
        self.notices = notices
        self.mail = mail
        var configuration = HTTPClient.Configuration(
            redirectConfiguration: .disallow,
            timeout: .init(connect: OutsideClient.connectTimeout))
        configuration.connectionPool.retryConnectionEstablishment = false
        configuration.httpVersion = .http1Only
        http = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
    }

    /// Closes all connections.
    package func shutdown() async { try? await http.shutdown() }

    /// Sends a body and reads the answer.
    ///
    /// - Parameter authorization: goes along as that field; `nil`: no credentials do.
    /// - Throws: errors of the connection, and where the answer is larger than `limitBytes`.
    package func post(
        _ url: String, mediaType: String, _ body: [UInt8], limitBytes: Int,
        authorization: String? = nil
    ) async throws -> (status: Int, body: [UInt8]) {
        var request = HTTPClientRequest(url: url)
        request.method = .POST
        request.headers.add(name: "user-agent", value: "cairn")
        request.headers.add(name: "content-type", value: mediaType)
        if let authorization { request.headers.add(name: "authorization", value: authorization) }
        request.body = .bytes(ByteBuffer(bytes: body))
        let response = try await http.execute(
            request, deadline: .now() + OutsideClient.deadline)
        return (Int(response.status.code), try await response.bytes(upTo: limitBytes))
    }
}

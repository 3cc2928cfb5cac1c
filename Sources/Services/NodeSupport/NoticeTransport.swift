package import Identity

/// Delivers notifications to subscribers. The HTTP client is injected, along with its guard against
/// addresses inside the operator's network.
package struct NoticeTransport: Sendable {
    /// Posts a notice and gives the answer's status.
    package var post: @Sendable (NoticeCall) async throws -> Int
    /// Emails an address that a notification is waiting; `nil` if this node sends no mail.
    package var mail: (@Sendable (_ address: String) async throws -> Void)?

    package init(post: @escaping @Sendable (NoticeCall) async throws -> Int) { self.post = post }
}

/// One webhook request to a subscriber's server.
package struct NoticeCall: Sendable {
    /// As the subscriber entered it, not yet validated.
    package let url: String
    package let body: [UInt8]
    /// The `Authorization` header value; empty for none.
    package let authorization: String
    /// The response timeout.
    package let seconds: UInt32
    /// Signs the request with the node's stamp key (RFC 9421): gives the fields to add.
    package let sign: @Sendable (SignedRequestParts) throws -> [(name: String, value: String)]
    package var method = "POST"
    /// The subscriber's other headers, by name.
    package var headers: [String: String] = [:]

    package init(
        url: String, body: [UInt8], authorization: String, seconds: UInt32,
        sign: @escaping @Sendable (SignedRequestParts) throws -> [(name: String, value: String)]
    ) {
        self.url = url
        self.body = body
        self.authorization = authorization
        self.seconds = seconds
        self.sign = sign
    }

    package static let mediaType = "application/fhir+json"
    /// The longest response timeout.
    package static let secondsMax: UInt32 = 10
}

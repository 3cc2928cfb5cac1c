package import Identity

/// How notices reach those who asked for them. The client itself is handed in, and with it the
/// guard that keeps it from addresses inside the operator's network.
package struct NoticeTransport: Sendable {
    /// Posts a notice and gives the answer's status.
    package var post: @Sendable (NoticeCall) async throws -> Int
    /// Writes to an address that there is something; `nil`: this node sends no mail.
    package var mail: (@Sendable (_ address: String) async throws -> Void)?

    package init(post: @escaping @Sendable (NoticeCall) async throws -> Int) { self.post = post }
}

/// One notice on its way to somebody's server.
package struct NoticeCall: Sendable {
    /// As its person wrote it: nobody has looked at it yet.
    package let url: String
    package let body: [UInt8]
    /// What the person's server wants to see in `Authorization`; empty: nothing.
    package let authorization: String
    /// How long the person's server has to answer.
    package let seconds: UInt32
    /// Signs the request with the node's stamp key (RFC 9421): gives the fields to add.
    package let sign: @Sendable (SignedRequestParts) throws -> [(name: String, value: String)]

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
    /// As long as any server has.
    package static let secondsMax: UInt32 = 10
}

package import Hummingbird
package import Identity
package import NIOCore

/// What a replica has established about a request that it forwards to its member's primary.
package struct ForwardedOrigin: Sendable {
    /// Sessions and applications' tokens are known only where they were issued.
    package let caller: Caller
    /// The client's IP address.
    package let address: String

    package init(caller: Caller, address: String) {
        self.caller = caller
        self.address = address
    }
}

/// A service that has another node of the member answer requests.
package protocol RequestForwarder: Sendable {
    /// Answers a request that another node forwarded on a connection.
    typealias Responder = @Sendable (Request, any Channel, ForwardedOrigin) async throws -> Response

    /// Called once when the server is made.
    func attach(_ responder: @escaping Responder)
    /// The other node's answer to a permitted request; `nil` if this node is to answer.
    func forward(_ call: Call, from address: String) async throws -> Response?
    /// This node's own answer, once the other nodes have what the request changed.
    func replicating(_ call: Call, _ answer: () async throws -> Response) async throws -> Response
}

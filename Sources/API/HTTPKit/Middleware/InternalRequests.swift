package import Hummingbird
import NodeSupport
import Synchronization

/// Lets a background job use the node's API for a caller, under all rules of a client's request.
package final class InternalRequests: Sendable {
    /// The server's pipeline; it returns `nil` once the server is gone.
    package typealias Responder = @Sendable (Request, ForwardedOrigin) async throws -> Response?

    private let responder = Mutex<Responder?>(nil)

    /// Called once when the server is made.
    package func attach(_ responder: @escaping Responder) {
        self.responder.withLock { $0 = responder }
    }

    /// Answers a request. The caller's roles and key are checked again each time.
    package func respond(to request: Request, from origin: ForwardedOrigin) async throws -> Response
    {
        guard let response = try await responder.withLock({ $0 })?(request, origin) else {
            throw NodeError(.unavailable, "the node is stopping")
        }
        return response
    }
}

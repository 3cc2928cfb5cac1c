package import FHIR
package import HTTPTypes
import Hummingbird
package import Identity
import NodeSupport

/// A request that was authenticated, permitted and routed, as handlers see it.
package struct Call: Sendable {
    /// The fields that no handler changes. A call is copied often, so they share one reference.
    private final class Shared: Sendable {
        let endpoint: Endpoint
        let path: String
        let caller: Caller?
        let session: Session?
        let accessContext: RequestAccessContext
        let address: PublicURL
        let requestedFormat = RequestedFormat()

        init(
            _ endpoint: Endpoint, _ path: String, _ caller: Caller?, _ session: Session?,
            _ accessContext: RequestAccessContext, _ address: PublicURL
        ) {
            self.endpoint = endpoint
            self.path = path
            self.caller = caller
            self.session = session
            self.accessContext = accessContext
            self.address = address
        }
    }

    private let shared: Shared
    package var endpoint: Endpoint { shared.endpoint }
    /// The values of the route's placeholders, in order.
    package var arguments: [String]
    package internal(set) var head: HTTPRequest
    /// The path as sent, without the query.
    package var path: String { shared.path }
    /// The query as sent, without the question mark.
    package var query: String?
    /// `nil` on open routes only.
    package var caller: Caller? { shared.caller }
    /// The caller's browser session, if that authenticated the request.
    package var session: Session? { shared.session }
    package internal(set) var body: IncomingBody
    /// The request's reader and audit trail.
    package var accessContext: RequestAccessContext { shared.accessContext }
    /// The node's public address.
    package var address: PublicURL { shared.address }
    /// Set by content negotiation, and read when the response is encoded.
    package var requestedFormat: RequestedFormat { shared.requestedFormat }

    package init(
        endpoint: Endpoint, arguments: [String], head: HTTPRequest, path: String,
        query: String? = nil, caller: Caller?, session: Session?, body: IncomingBody,
        accessContext: RequestAccessContext, address: PublicURL
    ) {
        shared = Shared(endpoint, path, caller, session, accessContext, address)
        self.arguments = arguments
        self.head = head
        self.query = query
        self.body = body
    }

    /// The endpoint's name.
    package var operation: String { endpoint.operation }

    /// The caller of a route that is not open.
    package func requireCaller() throws -> Caller {
        guard let caller else { throw NodeError(.unauthorized, "authentication is required") }
        return caller
    }

    package func argument(_ index: Int) -> String {
        index < arguments.count ? arguments[index] : ""
    }

    /// The value of a header field; several lines joined by a comma.
    package func header(_ name: HTTPField.Name) -> String? { head.headerFields.value(name) }

    /// The query's parameters, decoded.
    package func parameters() throws -> [(name: String, value: String)] {
        guard let query else { return [] }
        do {
            return try QueryString.pairs(query)
        } catch {
            throw NodeError(.badRequest, error.description)
        }
    }

    /// The public URL or, without one, the server's address as the caller wrote it.
    ///
    /// It may be untrusted. Use it only for links in the response to this client, and to recognise
    /// references to this server in its request.
    package var origin: String { address.origin(head) }

    /// Whether the client uses HTTPS, also where a proxy has replaced `Host` and does not say so.
    package var isSecure: Bool {
        address.seen(head).hasPrefix("https:")
            || origin.hasPrefix("https:") && header(.origin) == address.webOrigin
    }

    /// Whether the request names a loopback host.
    package var isLocal: Bool { PublicURL.isLoopback(head) }

    /// Whether the request passes the CSRF check of its origin.
    package var isSameOrigin: Bool { SessionGuard.isSameOrigin(head, at: address) }

    /// The FHIR base, without a slash at the end.
    package var fhirBase: String { origin + "/fhir" }

    /// The bases that identify this server's own resources: the request's, and the configured
    /// public URL, under which the client may have received references.
    package var serverBase: ServerBase? {
        ServerBase(address.seen(head) + "/fhir", or: address.said.map { $0 + "/fhir" })
    }
}

/// Scheme and authority under which a request came.
package enum Origin {
    private static let forwarded = HTTPField.Name.own("Forwarded")
    private static let forwardedScheme = HTTPField.Name.own("X-Forwarded-Proto")

    static func url(_ head: HTTPRequest) -> String {
        let authority = head.authority.flatMap { isAuthority($0) ? $0 : nil } ?? "localhost"
        return "\(head.scheme == "https" ? "https" : scheme(head.headerFields))://\(authority)"
    }

    /// What the proxy nearest to the client says, in `Forwarded` (RFC 7239) or the older
    /// `X-Forwarded-Proto`; anything but https is http.
    private static func scheme(_ fields: HTTPFields) -> String {
        guard fields.contains(forwardedScheme) || fields.contains(forwarded) else { return "http" }
        var said = first(fields.value(forwardedScheme) ?? "", before: ",")
        if let element = fields.value(forwarded).map({ first($0, before: ",") }) {
            for pair in element.split(separator: ";") {
                let parts = pair.split(separator: "=", maxSplits: 1).map { trimmed($0) }
                if parts.count == 2, parts[0] == "proto" { said = parts[1] }
            }
        }
        return said == "https" || said == "\"https\"" ? "https" : "http"
    }

    private static func first(_ text: String, before separator: Character) -> String {
        trimmed(text.prefix { $0 != separator })
    }

    static func trimmed(_ text: Substring) -> String {
        String(decoding: text.utf8.filter { $0 != 0x20 && $0 != 0x09 }, as: UTF8.self).lowercased()
    }

    /// Whether a text is a host with or without a port (RFC 3986 section 3.2).
    static func isAuthority(_ text: String) -> Bool {
        var rest = text.utf8[...]
        if rest.first == UInt8(ascii: "[") {
            guard let end = rest.firstIndex(of: UInt8(ascii: "]")) else { return false }
            let inside = rest[..<end].dropFirst()
            let isPlain = inside.allSatisfy { isUnreserved($0) || $0 == UInt8(ascii: ":") }
            guard isPlain, !inside.isEmpty else { return false }
            rest = rest[rest.index(after: end)...]
        } else {
            let name = rest.prefix { $0 != UInt8(ascii: ":") }
            let others = Array("%!$&'()*+,;=".utf8)
            guard !name.isEmpty, name.allSatisfy({ isUnreserved($0) || others.contains($0) })
            else { return false }
            rest = rest[name.endIndex...]
        }
        guard let colon = rest.popFirst() else { return true }
        return colon == UInt8(ascii: ":") && rest.count <= 5
            && rest.allSatisfy { (0x30...0x39).contains($0) }
    }

    private static func isUnreserved(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x2d, 0x2e, 0x5f, 0x7e: true
        default: false
        }
    }
}

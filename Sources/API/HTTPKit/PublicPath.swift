package import HTTPTypes
package import Hummingbird
import NodeSupport

/// The path of the public URL, such as `/cairn`, below which a proxy offers the node.
///
/// The proxy may remove it from requests or leave it. Routes and handlers never see it.
package struct PublicPath: Sendable {
    /// That of the request being answered, which pages put before their links.
    @TaskLocal package static var current = ""

    /// Empty, or with a slash at the start and none at the end.
    package let prefix: String

    /// Refuses a path at which the node has routes, since a request could then mean two things.
    package func requireFree(in table: RouteTable) throws {
        let own = prefix.split(separator: "/")
        let isTaken = table.routes.contains { route in
            let parts = route.pattern.split(separator: "/")
            return parts.count >= own.count
                && zip(parts, own).allSatisfy { $0 == $1 || $0.hasPrefix("{") }
        }
        guard isTaken, !own.isEmpty else { return }
        throw NodeError(
            .badRequest, "the path \(prefix) of the public URL is one of the node's own",
            hint: "the node appends /fhir and its other paths; choose one such as /cairn, or none")
    }

    /// The request as the node's routes expect it.
    package func removed(from request: Request) -> Request {
        guard let target = request.head.path, target.hasPrefix(prefix) else { return request }
        let rest = target.dropFirst(prefix.count)
        guard rest.isEmpty || rest.hasPrefix("/") || rest.hasPrefix("?") else { return request }
        var head = request.head
        head.path = rest.hasPrefix("/") ? String(rest) : "/" + rest
        return Request(head: head, body: request.body)
    }

    /// Moves a response's redirect and cookies below the path.
    package func add(to fields: inout HTTPFields) {
        if let location = fields[.location], Self.isRootRelative(location) {
            fields[.location] = prefix + location
        }
        fields[values: .setCookie] = fields[values: .setCookie].map {
            $0.replacing("; Path=/", with: "; Path=\(prefix)/")
                .replacing("; Path=\(prefix)/;", with: "; Path=\(prefix);")
        }
    }

    /// Whether a link is a path on the same host.
    package static func isRootRelative(_ link: String) -> Bool {
        link.utf8.first == UInt8(ascii: "/") && !link.hasPrefix("//")
    }
}

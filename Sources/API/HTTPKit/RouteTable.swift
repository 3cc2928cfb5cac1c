package import HTTPTypes

/// Every route of a server, once. What is not in it does not exist.
package final class RouteTable: Sendable {
    /// In the order of their registration.
    package let routes: [Endpoint]
    private let providers: [any EndpointProvider.Type]
    private let tree: RouteTree
    /// Paths open to any CORS origin; `applicationPaths` are open to registered applications.
    let openPaths: Set<String>
    let applicationPaths: Set<String>
    private let standardAPIs: [StandardAPI]

    package init(_ providers: [any EndpointProvider.Type]) {
        let routes = providers.flatMap { $0.endpoints }
        let shapes = routes.map { route in
            "\(route.method) "
                + route.pattern.split(separator: "/").map { $0.hasPrefix("{") ? "*" : $0 }.joined(
                    separator: "/")
        }
        precondition(Set(shapes).count == routes.count, "two endpoints have the same route")
        precondition(
            Set(routes.map { $0.operation }).count == routes.count,
            "two endpoints have the same name")
        self.routes = routes
        self.providers = providers
        standardAPIs = providers.compactMap { $0.standardAPI }
        tree = RouteTree(routes)
        openPaths = Set(routes.filter { $0.traits.contains(.anyOrigin) }.map { $0.pattern })
        applicationPaths = Set(
            routes.filter { $0.traits.contains(.applicationOrigins) }.map { $0.pattern })
    }

    /// The named schemas of the OpenAPI document. Deriving them would slow every start.
    var schemas: [(String, JSONSchema)] { providers.flatMap { $0.schemas } }

    /// The API under whose root a path lies, if any.
    package func standardAPI(at path: String) -> StandardAPI? {
        standardAPIs.first { $0.contains(path) }
    }

    /// What a method and a path lead to.
    package enum Match: Sendable {
        case found(Endpoint, arguments: [String])
        /// The path exists, for these methods.
        case otherMethod(allowed: [HTTPRequest.Method])
        case unknown
    }

    /// Finds the route. HEAD goes where GET goes.
    ///
    /// - Parameter path: without the query. Segments are compared as sent: no id or name of ours
    ///   needs percent-encoding, so that one resource has one path.
    package func match(_ method: HTTPRequest.Method, path: String) -> Match {
        guard let segments = RouteTable.segments(path) else { return .unknown }
        let sought = method == .head ? HTTPRequest.Method.get : method
        var allowed = [HTTPRequest.Method]()
        // A FHIR operation's name is no type or id.
        let isOperation =
            segments.first == "fhir"
            && segments.last.map { $0.hasPrefix("$") || $0.hasPrefix("%24") } == true
        let found = tree.first(at: segments[...]) { route in
            if isOperation, route.pattern.hasSuffix("}") { return false }
            if route.method == sought { return true }
            if !allowed.contains(route.method) { allowed.append(route.method) }
            return false
        }
        if let found { return .found(found, arguments: found.path.arguments(in: segments)) }
        guard !allowed.isEmpty else { return .unknown }
        if allowed.contains(.get) { allowed.append(.head) }
        return .otherMethod(allowed: allowed.sorted { $0.rawValue < $1.rawValue })
    }

    /// The segments of an absolute path; one slash at the end is let pass, as FHIR clients send it.
    private static func segments(_ path: String) -> [String]? {
        var path = path
        return path.withUTF8 { all in
            var bytes = all[...]
            guard bytes.popFirst() == UInt8(ascii: "/") else { return nil }
            var segments = [String]()
            segments.reserveCapacity(4)
            while !bytes.isEmpty {
                let part = bytes.prefix { $0 != UInt8(ascii: "/") }
                guard !part.isEmpty else { return nil }
                segments.append(
                    String(decoding: UnsafeBufferPointer(rebasing: part), as: UTF8.self))
                bytes = bytes.dropFirst(part.count + 1)
            }
            return segments
        }
    }
}

package import HTTPTypes

/// Every route of a server, once. What is not in it does not exist.
package final class RouteTable: Sendable {
    /// In the order of their registration.
    package let routes: [Endpoint]
    /// The named schemas of the OpenAPI document.
    let schemas: [(String, JSONSchema)]
    /// The more literal patterns first.
    private let sorted: [Endpoint]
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
        schemas = providers.flatMap { $0.schemas }
        standardAPIs = providers.compactMap { $0.standardAPI }
        sorted = routes.sorted {
            $0.path.specificity.lexicographicallyPrecedes($1.path.specificity)
        }
        openPaths = Set(routes.filter { $0.traits.contains(.anyOrigin) }.map { $0.pattern })
        applicationPaths = Set(
            routes.filter { $0.traits.contains(.applicationOrigins) }.map { $0.pattern })
    }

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
        // By index: copying each endpoint costs more than comparing its path.
        for index in sorted.indices where sorted[index].path.matches(segments) {
            let route = sorted[index]
            if route.method == sought {
                return .found(route, arguments: route.path.arguments(in: segments))
            }
            if !allowed.contains(route.method) { allowed.append(route.method) }
        }
        guard !allowed.isEmpty else { return .unknown }
        if allowed.contains(.get) { allowed.append(.head) }
        return .otherMethod(allowed: allowed.sorted { $0.rawValue < $1.rawValue })
    }

    /// The segments of an absolute path; one slash at the end is let pass, as FHIR clients send it.
    private static func segments(_ path: String) -> [String]? {
        var bytes = path.utf8[...]
        guard bytes.popFirst() == UInt8(ascii: "/") else { return nil }
        if bytes.isEmpty { return [] }
        if bytes.last == UInt8(ascii: "/") { bytes.removeLast() }
        let parts = bytes.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
        guard !parts.contains(where: \.isEmpty) else { return nil }
        return parts.map { String(decoding: $0, as: UTF8.self) }
    }
}

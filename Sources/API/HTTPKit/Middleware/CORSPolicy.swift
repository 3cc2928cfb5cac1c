import NodeSupport
package import HTTPTypes
package import Hummingbird
package import Identity

/// The CORS policy for one request.
///
/// As in SMART App Launch 2.2, any origin may read the discovery documents, and the origins of
/// registered applications may request and use tokens. `Access-Control-Allow-Credentials` is never
/// sent, so no other origin can use the console's cookie.
package struct CORSPolicy {
    /// Who may read the answer: `*`, the site that asks, or `nil` for nobody.
    private let reader: String?
    /// Whether the response varies by `Origin`.
    private let varies: Bool
    private let isPreflight: Bool
    /// The headers that a preflight asks for. All are allowed, since none carries the cookie.
    private let askedHeaders: String?

    /// - Parameter clients: reads the registered applications.
    package init(
        _ head: HTTPRequest, _ target: RequestTarget, _ routes: RouteTable,
        _ clients: () throws -> ClientRegistry
    ) {
        let origin = head.headerFields.value(.origin)
        isPreflight =
            head.method == .options && origin != nil
            && head.headerFields.value(.accessControlRequestMethod) != nil
        askedHeaders = isPreflight ? head.headerFields.value(.accessControlRequestHeaders) : nil
        let isForAll = routes.openPaths.contains(target.path)
        let isAPI =
            target.isFHIR || routes.standardAPI(at: target.path)?.allowsApplicationOrigins == true
        varies = !isForAll && (isAPI || routes.applicationPaths.contains(target.path))
        if isForAll {
            reader = "*"
        } else if varies, let origin,
            FailureLog.attempt("reading the client registry", clients)?.hasSite(origin) == true
        {
            reader = origin
        } else {
            reader = nil
        }
    }

    /// The preflight response, the same whether or not the path exists; `nil` if the request is no
    /// preflight or its origin is not allowed.
    package var permission: Response? {
        guard isPreflight, reader != nil else { return nil }
        var response = Response.empty(
            .noContent,
            headers: [
                .accessControlAllowMethods: "GET, HEAD, POST, PUT, PATCH, DELETE",
                .accessControlMaxAge: "600",
            ])
        response.headers[.accessControlAllowHeaders] = askedHeaders
        return response
    }

    /// Adds the CORS headers to a response, including an error.
    package func mark(_ response: inout Response) {
        if varies { response.vary(by: "Origin") }
        guard let reader else { return }
        response.headers[.accessControlAllowOrigin] = reader
        response.headers[.accessControlExposeHeaders] = "*"
    }
}

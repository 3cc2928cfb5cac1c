package import HTTPTypes
package import Hummingbird
package import Identity

/// What browsers let pages of other sites ask of this node, and read (CORS).
///
/// As SMART App Launch 2.2 has it, every site may read how to sign in here, and the sites of
/// registered applications may ask for tokens and use them by FHIR. The console stays closed: no
/// site is let use its cookie, for `Access-Control-Allow-Credentials` is never said.
package struct CORSPolicy {
    /// Who may read the answer: `*`, the site that asks, or `nil` for nobody.
    private let reader: String?
    /// Whether the answer says something else to other sites.
    private let varies: Bool
    /// Whether a browser asks before it sends what a page wants to send.
    private let isPreflight: Bool

    /// - Parameter clients: reads the registered applications.
    package init(
        _ head: HTTPRequest, _ target: RequestTarget, _ routes: RouteTable,
        _ clients: () throws -> ClientRegistry
    ) {
        let origin = head.headerFields[.origin]
        isPreflight =
            head.method == .options && origin != nil
            && head.headerFields[.accessControlRequestMethod] != nil
        let isForAll = routes.openPaths.contains(target.path)
        let isAPI = target.isFHIR || target.path.hasPrefix("/dicomweb/")
        varies = !isForAll && (isAPI || routes.applicationPaths.contains(target.path))
        if isForAll {
            reader = "*"
        } else if varies, let origin, (try? clients())?.hasSite(origin) == true {
            reader = origin
        } else {
            reader = nil
        }
    }

    /// The answer to a browser that asks first, the same for every path, existing or not; `nil`
    /// where it does not ask, or for a site that may not.
    package var permission: Response? {
        guard isPreflight, reader != nil else { return nil }
        return Response.empty(
            .noContent,
            headers: [
                .accessControlAllowMethods: "GET, HEAD, POST, PUT, PATCH, DELETE",
                .accessControlAllowHeaders: Self.fields.map(\.rawName).joined(separator: ", "),
                .accessControlMaxAge: "600",
            ])
    }

    /// Says who may read an answer, also one that says what went wrong.
    package func mark(_ response: inout Response) {
        if varies { response.vary(by: "Origin") }
        guard let reader else { return }
        response.headers[.accessControlAllowOrigin] = reader
        response.headers[.accessControlExposeHeaders] = "*"
    }

    /// What clients send that is more than a form.
    private static let fields: [HTTPField.Name] = [
        .accept, .authorization, .contentType, .dpop, .idempotencyKey, .ifMatch, .ifModifiedSince,
        .ifNoneExist, .ifNoneMatch, .ifRange, .prefer, .range, .cairnPurpose, .cairnWorkstation,
        .contentEncoding,
    ]
}

import FHIR
package import HTTPKit
package import HTTPTypes
import Hummingbird
import LedgerCore
import NodeSupport

extension Endpoint {
    /// The two routes of a FHIR operation that only reads: GET, and POST with Parameters.
    ///
    /// - Parameter handler: gives the JSON of the resource to answer with.
    package static func fhirOperation(
        _ pattern: String, name: String, summary: String,
        handler: @escaping @Sendable (Handlers, Call, OperationInput) async throws -> [UInt8]
    ) -> [Endpoint] {
        [(HTTPRequest.Method.get, name), (.post, name + "ByPost")].map { method, name in
            fhirOperation(method, pattern, name: name, summary: summary) { handlers, call, body in
                try await handler(handlers, call, try OperationInput(call, body: body))
            }
        }
    }

    /// One route of an operation whose handler reads the body itself; it is empty for GET.
    package static func fhirOperation(
        _ method: HTTPRequest.Method, _ pattern: String, name: String, summary: String,
        handler: @escaping @Sendable (Handlers, Call, [UInt8]) async throws -> [UInt8]
    ) -> Endpoint {
        Endpoint(
            method, pattern, name: name, permission: .roles(Permissions.readers),
            traits: [.forApplications, .onRecords, .inEmergencies],
            documentation: operationEntry(summary, takesBody: method == .post),
            handler: operationHandler(handler))
    }

    /// Reads an operation's body, and answers with the resource that `handler` gives.
    static func operationHandler(
        _ handler: @escaping @Sendable (Handlers, Call, [UInt8]) async throws -> [UInt8]
    ) -> Handler {
        { context in
            let call = context.call
            if call.endpoint.method != .post { try call.body.requireNone() }
            if call.body.isAnnounced { try ContentNegotiation.requireJSONBody(call) }
            let json = try await call.body.collect(limitBytes: GatewayLimits.jsonBodyBytesMax) {
                try await handler(context.handlers, call, $0)
            }
            return Response.json(json, isFHIR: true)
        }
    }

    private static func operationEntry(_ summary: String, takesBody: Bool) -> APIOperation {
        let resource = [(type: "application/fhir+json", schema: APISchema.named("Resource"))]
        return APIOperation(
            summary: summary, body: takesBody ? resource : [], bodyIsRequired: false,
            answers: [(200, resource)],
            problems: [404, 406, 410, 422] + (takesBody ? [413, 415] : []), form: .outcome)
    }
}

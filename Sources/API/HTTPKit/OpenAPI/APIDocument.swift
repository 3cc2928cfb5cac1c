import FHIR
import FeatureKit
import HTTPTypes
package import Hummingbird

/// The API's description, OpenAPI 3.1, made from the table of routes: what is not in that table
/// cannot be in here, and a route without a description does not compile.
enum APIDocument {
    /// The document of a server of this version.
    static func json(_ routes: RouteTable, version: String) -> [UInt8] {
        let about = """
            The FHIR R4, ledger, log and console endpoints of a Cairn node. Times are milliseconds \
            since 1970 unless stated otherwise. Path parameters that span several segments contain \
            slashes. FHIR resources are described as JSON, and may also be sent and requested as \
            application/fhir+xml.
            """
        let bearer = """
            A token from POST /api/v1/tokens. A request signature (RFC 9421) with the user's own \
            key is also accepted, and is required where stated.
            """
        let info: JSONValue = [
            "title": "Cairn node", "version": .string(version), "description": .string(about),
            "license": ["name": "Apache-2.0"],
        ]
        let components: JSONValue = [
            "schemas": .members((APISchema.common + routes.schemas).map { ($0, $1.json) }),
            "securitySchemes": [
                "bearer": ["type": "http", "scheme": "bearer", "description": .string(bearer)]
            ],
        ]
        return JSONObject([
            "openapi": "3.1.0", "info": info, "paths": JSONValue.members(paths(routes)),
            "components": components,
        ]).bytes
    }

    private static func paths(_ table: RouteTable) -> [(String, JSONValue)] {
        var order = [String]()
        var operations: [String: [(String, JSONValue)]] = [:]
        for route in table.routes {
            let path = plain(route.pattern)
            if operations[path] == nil { order.append(path) }
            operations[path, default: []].append(
                (route.method.rawValue.lowercased(), operation(route)))
        }
        return order.map { ($0, .members(operations[$0] ?? [])) }
    }

    /// A pattern as OpenAPI writes it.
    static func plain(_ pattern: String) -> String { pattern.replacing("...}", with: "}") }

    private static func operation(_ route: Endpoint) -> JSONValue {
        let said = route.documentation()
        let rule = route.permission
        let parameters =
            pathParameters(route.pattern)
            + said.query.map { parameter($0, in: "query") }
            + said.headers.map { parameter($0, in: "header") }
        let body: JSONValue = [
            "required": .boolean(said.bodyIsRequired), "content": content(said.body),
        ]
        let security = [JSONValue.members([("bearer", [])])]
        // Reads write audit events, so they can fail like writes.
        let kept = route.traits.contains(.onRecords) ? [429, 503, 507] : []
        return JSONObject([
            "operationId": route.operation, "summary": said.summary, "tags": [tag(route.pattern)],
            "parameters": parameters, "requestBody": said.body.isEmpty ? nil : body,
            "security": rule == .open ? nil : security,
            "responses": JSONValue.members(responses(said, kept, isOpen: rule == .open)),
        ]).jsonValue
    }

    private static func tag(_ pattern: String) -> String {
        if ["/fhir", "/directory"].contains(where: pattern.hasPrefix) { return "fhir" }
        if pattern.contains("/log/") || pattern.contains("/witness/") { return "log" }
        if pattern.contains("/ledger/") || pattern.contains("/proofs/") { return "ledger" }
        return ["/api", "/.well-known", "/oauth"].contains { pattern.hasPrefix($0) }
            ? "node" : "pages"
    }

    private static func responses(
        _ said: APIOperation, _ problems: [Int], isOpen: Bool
    ) -> [(String, JSONValue)] {
        var all = said.answers.map { status, forms in (status, forms) }
        let failures: [Int] = (isOpen ? [400] : [400, 401, 403]) + said.problems + problems
        for status in failures where !all.contains(where: { $0.0 == status }) {
            all.append((status, problem(said.form)))
        }
        return all.sorted { $0.0 < $1.0 }.map { status, forms in
            let words = JSONValue.string(APIOperation.words(status))
            return (String(status), ["description": words, "content": content(forms)])
        }
    }

    private static func problem(
        _ form: APIOperation.ProblemForm
    ) -> [(type: String, schema: JSONSchema)] {
        switch form {
        case .error: [("application/json", APISchema.named("Error"))]
        case .outcome: [("application/fhir+json", APISchema.named("Resource"))]
        case .page:
            [("application/json", APISchema.named("Error")), ("text/html", APISchema.string)]
        case .oauth:
            [
                (
                    "application/json",
                    APISchema.object([
                        ("error", APISchema.anything), ("error_description?", APISchema.string),
                    ])
                )
            ]
        }
    }

    private static func content(_ forms: [(type: String, schema: JSONSchema)]) -> JSONValue {
        .members(forms.map { ($0.type, .members([("schema", $0.schema.json)])) })
    }

    private static func parameter(_ parameter: APIOperation.Parameter, in place: String)
        -> JSONValue
    {
        [
            "name": .string(parameter.name), "in": .string(place),
            "required": .boolean(parameter.isRequired), "description": .string(parameter.summary),
            "schema": .keeping(parameter.schema.json),
        ]
    }

    private static func pathParameters(_ pattern: String) -> [JSONValue] {
        plain(pattern).split(separator: "/").filter { $0.hasPrefix("{") }.map { part in
            let name = String(part.dropFirst().dropLast())
            let schema = name == "channel" ? APISchema.words([CairnNode.channel]) : APISchema.string
            return parameter(
                .init(name: name, summary: "", schema: schema, isRequired: true), in: "path")
        }
    }
}

extension RouteContext {
    /// GET /api/v1/openapi.json: the same for everyone.
    package func openAPI() throws -> Response {
        try requireNoQuery()
        return Response.bytes(
            APIDocument.json(handlers.routes, version: handlers.configuration.version),
            mediaType: "application/json; charset=utf-8")
    }
}

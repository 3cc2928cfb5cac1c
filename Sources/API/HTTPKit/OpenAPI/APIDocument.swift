import FeatureKit
import HTTPTypes
package import Hummingbird

/// The API's description, OpenAPI 3.1, made from the table of routes: what is not in that table
/// cannot be in here, and a route without a description does not compile.
enum APIDocument {
    /// The document of a server of this version.
    static func json(_ routes: RouteTable, version: String) -> [UInt8] {
        tree(routes, version: version).bytes
    }

    private static func tree(_ routes: RouteTable, version: String) -> JSONTree {
        .object([
            ("openapi", .text("3.1.0")),
            (
                "info",
                .object([
                    ("title", .text("Cairn node")), ("version", .text(version)),
                    (
                        "description",
                        .text(
                            "The FHIR R4, ledger, log and console endpoints of a Cairn node. "
                                + "Times are milliseconds since 1970 unless stated otherwise. Path "
                                + "parameters that span several segments contain slashes. FHIR "
                                + "resources are described as JSON, and may also be sent and "
                                + "requested as application/fhir+xml.")
                    ),
                    ("license", .object([("name", .text("Apache-2.0"))])),
                ])
            ),
            ("paths", .object(paths(routes))),
            (
                "components",
                .object([
                    (
                        "schemas",
                        .object(
                            APISchema.all + routes.schemas)
                    ),
                    (
                        "securitySchemes",
                        .object([
                            (
                                "bearer",
                                .object([
                                    ("type", .text("http")), ("scheme", .text("bearer")),
                                    (
                                        "description",
                                        .text(
                                            "A token from POST /api/v1/tokens. A request "
                                                + "signature (RFC 9421) with the user's own key is "
                                                + "also accepted, and is required where stated.")
                                    ),
                                ])
                            )
                        ])
                    ),
                ])
            ),
        ])
    }

    private static func paths(_ table: RouteTable) -> [(String, JSONTree)] {
        var order = [String]()
        var operations: [String: [(String, JSONTree)]] = [:]
        for route in table.routes {
            let path = plain(route.pattern)
            if operations[path] == nil { order.append(path) }
            operations[path, default: []].append(
                (route.method.rawValue.lowercased(), operation(route)))
        }
        return order.map { ($0, .object(operations[$0] ?? [])) }
    }

    /// A pattern as OpenAPI writes it.
    static func plain(_ pattern: String) -> String { pattern.replacing("...}", with: "}") }

    private static func operation(_ route: Endpoint) -> JSONTree {
        let said = route.documentation()
        let rule = route.permission
        var members: [(String, JSONTree)] = [
            ("operationId", .text(route.operation)), ("summary", .text(said.summary)),
            ("tags", .list([.text(tag(route.pattern))])),
        ]
        let parameters =
            pathParameters(route.pattern)
            + said.query.map { parameter($0, in: "query") }
            + said.headers.map { parameter($0, in: "header") }
        if !parameters.isEmpty { members.append(("parameters", .list(parameters))) }
        if !said.body.isEmpty {
            members.append(
                (
                    "requestBody",
                    .object([
                        ("required", .flag(said.bodyIsRequired)), ("content", content(said.body)),
                    ])
                ))
        }
        if rule != .open {
            members.append(
                ("security", .list([.object([("bearer", .list([]))])])))
        }
        // Reads write audit events, so they can fail like writes.
        let kept = route.traits.contains(.onRecords) ? [429, 503, 507] : []
        members.append(
            ("responses", .object(responses(said, kept, isOpen: rule == .open))))
        return .object(members)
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
    ) -> [(String, JSONTree)] {
        var all = said.answers.map { status, forms in (status, forms) }
        let failures: [Int] = (isOpen ? [400] : [400, 401, 403]) + said.problems + problems
        for status in failures where !all.contains(where: { $0.0 == status }) {
            all.append((status, problem(said.form)))
        }
        return all.sorted { $0.0 < $1.0 }.map { status, forms in
            var members = [("description", JSONTree.text(APIOperation.words(status)))]
            if !forms.isEmpty { members.append(("content", content(forms))) }
            return (String(status), .object(members))
        }
    }

    private static func problem(
        _ form: APIOperation.ProblemForm
    ) -> [(type: String, schema: JSONTree)] {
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

    private static func content(_ forms: [(type: String, schema: JSONTree)]) -> JSONTree {
        .object(forms.map { ($0.type, .object([("schema", $0.schema)])) })
    }

    private static func parameter(_ parameter: APIOperation.Parameter, in place: String) -> JSONTree
    {
        .object([
            ("name", .text(parameter.name)), ("in", .text(place)),
            ("required", .flag(parameter.isRequired)),
            ("description", .text(parameter.summary)), ("schema", parameter.schema),
        ])
    }

    private static func pathParameters(_ pattern: String) -> [JSONTree] {
        plain(pattern).split(separator: "/").compactMap { part in
            guard part.hasPrefix("{") else { return nil }
            let name = String(part.dropFirst().dropLast())
            return .object([
                ("name", .text(name)), ("in", .text("path")), ("required", .flag(true)),
                ("schema", name == "channel" ? channel : APISchema.string),
            ])
        }
    }

    private static let channel = JSONTree.object([
        ("type", .text("string")), ("enum", .list([.text(CairnNode.channel)])),
    ])
}

extension Handlers {
    /// GET /api/v1/openapi.json: the same for everyone.
    package func openAPI(_ call: Call) throws -> Response {
        try requireNoQuery(call)
        return Response.bytes(
            APIDocument.json(routes, version: configuration.version),
            mediaType: "application/json; charset=utf-8")
    }
}

import FHIR
import FoundationEssentials
package import HTTPTypes
package import Hummingbird
package import NodeSupport

extension Endpoint {
    /// What a JSON route ignores. It refuses the rest, since a misspelt name that is ignored
    /// changes the meaning of a request.
    package struct Ignored: OptionSet, Sendable {
        package let rawValue: Int

        package init(rawValue: Int) { self.rawValue = rawValue }

        /// Query parameters that are not documented.
        package static let unknownParameters = Ignored(rawValue: 1 << 0)
        /// Members of the body that the input type does not have.
        package static let unknownFields = Ignored(rawValue: 1 << 1)
        /// The absence of a body, which then counts as `{}`.
        package static let missingBody = Ignored(rawValue: 1 << 2)
    }

    /// A JSON route: decodes the body, encodes the handler's result, and documents both types.
    ///
    /// - Parameters:
    ///   - query: the parameters that it accepts.
    ///   - problems: error statuses besides 400, 401, 403 and 413.
    package static func json<Input, Output>(
        _ route: Route<Input, Output>, name: String, permission: Permissions.Rule,
        traits: Traits = [], summary: String, query: [APIOperation.Parameter] = [],
        status: HTTPResponse.Status = .ok, problems: [Int] = [],
        bodyBytesMax: Int = GatewayLimits.formBodyBytesMax, ignoring ignored: Ignored = [],
        handler: @escaping @Sendable (RouteContext, Input) async throws -> Output
    ) -> Endpoint {
        Endpoint(
            route, name: name, permission: permission, traits: traits,
            documentation: .json(
                summary, route, statuses: [status.code], query: query, problems: problems)
        ) { context in
            if !ignored.contains(.unknownParameters) {
                try context.parameters.requireOnly(Set(query.map(\.name)))
            }
            let output = try await context.call.json(
                Input.self, limitBytes: bodyBytesMax, ignoring: ignored
            ) { try await handler(context, $0) }
            if Output.self == NoBody.self { return .empty(status) }
            return try .json(encoding: output, status: status)
        }
    }

    /// A JSON route without a request body.
    package static func json<Output>(
        _ route: Route<NoBody, Output>, name: String, permission: Permissions.Rule,
        traits: Traits = [], summary: String, query: [APIOperation.Parameter] = [],
        status: HTTPResponse.Status = .ok, problems: [Int] = [], ignoring ignored: Ignored = [],
        handler: @escaping @Sendable (RouteContext) async throws -> Output
    ) -> Endpoint {
        json(
            route, name: name, permission: permission, traits: traits, summary: summary,
            query: query, status: status, problems: problems, ignoring: ignored
        ) { context, _ in try await handler(context) }
    }

    /// A typed route whose handler builds the response, to choose its status or headers.
    package convenience init<Input, Output>(
        _ route: Route<Input, Output>, name: String, permission: Permissions.Rule,
        traits: Traits = [], documentation: @autoclosure @escaping @Sendable () -> APIOperation,
        handler: @escaping Handler
    ) {
        let method: HTTPRequest.Method =
            switch route.method {
            case .get: .get
            case .post: .post
            case .put: .put
            case .patch: .patch
            case .delete: .delete
            }
        self.init(
            method, route.pattern, name: name, permission: permission, traits: traits,
            documentation: documentation(), handler: handler)
    }
}

extension APIOperation {
    /// The entry of a JSON route, with the schemas of its types.
    package static func json<Input, Output>(
        _ summary: String, _ route: Route<Input, Output>, statuses: [Int] = [200],
        query: [Parameter] = [], problems: [Int] = []
    ) -> APIOperation {
        func forms(_ type: any Decodable.Type) -> [(type: String, schema: JSONSchema)] {
            type == NoBody.self ? [] : [(json, APISchema.of(type))]
        }
        return APIOperation(
            summary: summary, query: query, body: forms(Input.self),
            answers: statuses.map { ($0, forms(Output.self)) },
            problems: problems + (Input.self == NoBody.self ? [] : [413]))
    }
}

extension Response {
    /// A value as JSON, with its members sorted by name.
    package static func json(
        encoding value: some Encodable, status: HTTPResponse.Status = .ok, headers: HTTPFields = [:]
    ) throws -> Response {
        json(try jsonBytes(value), status: status, isFHIR: false, headers: headers)
    }

    /// A value as the API writes it, for use inside another response.
    package static func jsonBytes(_ value: some Encodable) throws -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return [UInt8](try encoder.encode(value))
    }
}

extension Call {
    /// Decodes the body, and hands it to `use` while its memory is reserved. Errors name the field,
    /// and never repeat its value.
    package func json<Input: Decodable, Result: Sendable>(
        _ type: Input.Type, limitBytes: Int, ignoring ignored: Endpoint.Ignored = [],
        _ use: (Input) async throws -> Result
    ) async throws -> Result {
        if let none = NoBody() as? Input { return try await use(none) }
        return try await body.collect(limitBytes: limitBytes) { bytes in
            try await use(try Self.decode(type, from: bytes, ignoring: ignored))
        }
    }

    static func decode<Input: Decodable>(
        _ type: Input.Type, from bytes: [UInt8], ignoring ignored: Endpoint.Ignored
    ) throws -> Input {
        guard !bytes.isEmpty || ignored.contains(.missingBody) else {
            throw NodeError(.badRequest, "the request has no body", hint: "send a JSON object")
        }
        // Our parser comes first: it limits nesting, and says where the syntax is wrong.
        let root: JSONView
        do throws(JSONError) {
            root = try JSONDocument(input: bytes.isEmpty ? Array("{}".utf8) : bytes).root
        } catch {
            throw NodeError(.badRequest, error.description)
        }
        let fields = SchemaProbe.fieldNames(of: type)
        func refusal(_ problem: String) -> NodeError {
            NodeError(
                .badRequest, "the request \(problem)",
                hint: fields.map { "its fields are " + $0.joined(separator: ", ") })
        }
        if let fields, root.kind == .object, !ignored.contains(.unknownFields),
            let key = root.members.first(where: { !fields.contains($0.key.string ?? "") })?.key
        {
            throw refusal("has an unknown field \"\(key.string?.prefix(40) ?? "")\"")
        }
        do {
            return try JSONDecoder().decode(type, from: Data(root.rawBytes))
        } catch let error as DecodingError {
            throw refusal(error.problem)
        }
    }
}

extension DecodingError {
    /// Completes the sentence "the request …".
    fileprivate var problem: String {
        let (words, path): (String, [any CodingKey]) =
            switch self {
            case .keyNotFound(let key, let context): ("lacks", context.codingPath + [key])
            case .valueNotFound(_, let context): ("lacks", context.codingPath)
            case .typeMismatch(_, let context): ("has the wrong type for", context.codingPath)
            case .dataCorrupted(let context): ("has an invalid value for", context.codingPath)
            @unknown default: ("", [])
            }
        guard !path.isEmpty else { return "is not an object of the expected fields" }
        let steps = path.map { key in
            key.intValue.map { "[\($0)]" } ?? ".\(key.stringValue.prefix(40))"
        }
        return "\(words) \(steps.joined().trimmingPrefix("."))"
    }
}

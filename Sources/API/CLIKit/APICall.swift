package import ClientKit
package import FHIR
import FoundationEssentials
package import NodeSupport

/// A request to a node, and how to read its response. `Route.call` makes one.
package struct APICall<Answer>: Sendable {
    package var request: ClientRequest
    /// Reads the body of the response.
    package let decode: @Sendable ([UInt8]) throws -> Answer
}

extension APICall where Answer == JSONView {
    /// A call whose response has no Swift type, such as a FHIR resource.
    package static func untyped(_ request: ClientRequest) -> APICall<JSONView> {
        APICall(request: request) { try JSONDocument(parsing: $0).root }
    }

    /// A GET whose response has no Swift type.
    package static func get(_ target: String) -> APICall<JSONView> {
        untyped(ClientRequest(.get, target))
    }
}

extension Route {
    /// The request for this route. Arguments and query values are percent-encoded here.
    ///
    /// - Parameters:
    ///   - arguments: one for each placeholder of the pattern, in order.
    ///   - query: parameters whose value is `nil` are left out.
    ///   - idempotencyKey: makes a POST safe to repeat.
    package func call(
        _ arguments: String..., query: KeyValuePairs<String, String?> = [:],
        body: Input = NoBody(), idempotencyKey: String? = nil
    ) throws -> APICall<Output> {
        let verb: ClientRequest.Method =
            switch method {
            case .get: .get
            case .post: .post
            case .put: .put
            case .patch: .patch
            case .delete: .delete
            }
        var request = ClientRequest(verb, try path(arguments) + RequestTarget.query(query))
        if Input.self != NoBody.self {
            let encoder = JSONEncoder()
            encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
            request = .json(verb, request.target, [UInt8](try encoder.encode(body)))
        }
        if let idempotencyKey { request.headers.append(("Idempotency-Key", idempotencyKey)) }
        return APICall(request: request) { bytes in
            if let nothing = NoBody() as? Output { return nothing }
            do { return try JSONDecoder().decode(Output.self, from: Data(bytes)) } catch {
                // The decoder's message may quote patient data.
                throw ClientError.unexpected(what: "the answer is not in the expected format")
            }
        }
    }

    private func path(_ arguments: [String]) throws -> String {
        let segments = pattern.split(separator: "/")
        guard segments.count(where: { $0.hasPrefix("{") }) == arguments.count else {
            throw CommandFailure(
                .usage, "internal", "\(arguments.count) arguments do not fit \(pattern)",
                hint: "report this error with the command line")
        }
        var arguments = arguments[...]
        return segments.map { segment in
            guard segment.hasPrefix("{") else { return "/\(segment)" }
            let argument = arguments.removeFirst()
            let parts =
                segment.hasSuffix("...}")
                ? argument.split(separator: "/").map(String.init) : [argument]
            return "/" + parts.map(RequestTarget.segment).joined(separator: "/")
        }.joined()
    }
}

extension RequestTarget {
    /// `?name=value&…`, percent-encoded, for the parameters that have a value; empty if none has.
    package static func query(_ parameters: KeyValuePairs<String, String?>) -> String {
        let given = parameters.compactMap { name, value in value.map { "\(name)=\(segment($0))" } }
        return given.isEmpty ? "" : "?" + given.joined(separator: "&")
    }
}

extension ClientRequest {
    /// A request with a JSON body.
    package static func json(_ method: Method, _ target: String, _ body: [UInt8]) -> ClientRequest {
        ClientRequest(
            method, target, headers: [("Content-Type", "application/json")],
            body: .bytes(body, digest: nil))
    }
}

extension CairnHTTPClient {
    /// Sends the request and decodes the response.
    @discardableResult
    package func answer<Answer>(to call: APICall<Answer>) async throws -> Answer {
        try call.decode(try await send(call.request).body)
    }

    /// Sends the request and prints the response: the server's bytes for `--json`, else `lines`.
    ///
    /// - Parameter nothing: goes to standard error if there are no lines.
    package func show<Answer>(
        _ call: APICall<Answer>, _ output: OutputOptions, nothing: String? = nil,
        _ lines: (Answer) throws -> [String]
    ) async throws {
        let body = try await send(call.request).body
        guard !output.json else { return Output.json(body) }
        let lines = try lines(try call.decode(body))
        for line in lines where !Output.isUnread { Output.line(line) }
        if lines.isEmpty, let nothing { Output.error(TerminalText.escaped(nothing) + "\n") }
    }
}

extension ServerOptions {
    /// Connects, and does what the client's `show` does.
    package func show<Answer>(
        _ call: APICall<Answer>, _ output: OutputOptions, nothing: String? = nil,
        _ lines: (Answer) throws -> [String]
    ) async throws {
        try await withClient { client, _ in
            try await client.show(call, output, nothing: nothing, lines)
        }
    }

    /// Connects, sends the request and returns the body of the response.
    package func send(_ request: ClientRequest) async throws -> [UInt8] {
        try await withClient { client, _ in try await client.send(request).body }
    }
}

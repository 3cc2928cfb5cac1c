import FeatureKit
import FoundationEssentials
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import LedgerRuntime
import NodeSupport
import SignIn

extension SampleLoginFeature: EndpointProvider {
    /// The login page for someone who may be logged in already, and the login itself.
    static let path = "/console/sample"

    package static let endpoints: [Endpoint] = [
        Endpoint(
            .get, path, name: "samplePeople", permission: .open, traits: [.page],
            documentation: .one(
                "The login page with the sample people; only in a demo.", "text/html",
                APISchema.string, problems: [404], form: .page)
        ) { try $0.samplePeople($1) },
        Endpoint(
            .post, path, name: "logInAsSamplePerson", permission: .open,
            documentation: APIOperation(
                summary: "Starts a session as a sample person; only in a demo.",
                body: [(APIOperation.json, APISchema.object([("label", APISchema.string)]))],
                answers: [(200, [(APIOperation.json, keysSchema)])],
                problems: [403, 404, 413, 429, 503])
        ) { try await $0.logInAsSamplePerson($1) },
    ]

    private static var keysSchema: JSONTree {
        let key = APISchema.object([("id", APISchema.string), ("pkcs8", APISchema.string)])
        return APISchema.object([("keys", APISchema.list(key))])
    }
}

extension GatewayConfiguration {
    private static let proxyFields = ["Forwarded", "X-Forwarded-For", "X-Forwarded-Proto"]
        .compactMap { HTTPField.Name($0) }

    /// Whether a request came from this machine: the node listens on loopback and nothing points to
    /// a proxy. The Host header must name loopback too, against DNS rebinding.
    func isLocal(_ head: HTTPRequest) -> Bool {
        ["localhost", "127.0.0.1", "::1"].contains(host) && publicURL == nil
            && PublicURL(said: nil, host: host).base(head) != nil
            && !Self.proxyFields.contains(where: head.headerFields.contains)
    }
}

extension Handlers {
    private struct SampleLoginRequest: Decodable {
        let label: String
    }

    /// The people whom this request may log in as without a credential.
    func sampleLogins(for head: HTTPRequest) throws -> [LoginChoice] {
        guard node.identity.genesis.body.parameters.sample, configuration.isLocal(head) else {
            return []
        }
        return try LoginChoice.read(fromDirectory: node.configuration.directory.path)
    }

    private func requireSampleLogins(_ call: Call) throws -> [LoginChoice] {
        try requireNoQuery(call)
        let logins = try sampleLogins(for: call.head)
        guard !logins.isEmpty else {
            throw NodeError(
                .notFound, "one-click login is available only in `cairn demo`, on its own machine",
                hint: "log in with a passkey or a log-in link")
        }
        return logins
    }

    /// GET /console/sample
    fileprivate func samplePeople(_ call: Call) throws -> Response {
        _ = try requireSampleLogins(call)
        return LogInPage.answer(
            network: node.identity.genesis.body.name, accountLink: accountLink(),
            sections: logInSections(for: call.head))
    }

    /// POST /console/sample: sets the session cookie and returns the person's browser keys.
    fileprivate func logInAsSamplePerson(_ call: Call) async throws -> Response {
        let logins = try requireSampleLogins(call)
        guard SessionGuard.isSameOrigin(call.head) else {
            throw NodeError(
                .forbidden, "a session cannot be started from another site",
                hint: "open the console directly")
        }
        let label = try await call.body.collect(limitBytes: GatewayLimits.tokenBodyBytesMax) {
            (try? JSONDecoder().decode(SampleLoginRequest.self, from: Data($0)))?.label
        }
        guard let label else {
            throw NodeError(
                .badRequest, "the body names no sample person", hint: "send {\"label\": \"doctor\"}"
            )
        }
        guard case .local(let id, let keys) = logins.first(where: { $0.label == label })?.account,
            let person = try Identifier(hex: id).flatMap({ try node.people.person($0) }),
            person.member == node.identity.member
        else {
            throw NodeError(
                .notFound, "this member has no such sample person",
                hint: "choose one from the start page")
        }
        guard person.canAct(atMs: clock(), by: nil) else {
            throw NodeError(
                .forbidden, "this sample person no longer has a role",
                hint: "log in as the administrator and grant one")
        }
        var response = Response.json(Array(try JSONEncoder().encode(["keys": keys])), isFHIR: false)
        response.headers[.setCookie] = cookie.set(
            try beginSession(of: person.id), isSecure: call.isSecure)
        return response
    }
}

package import CairnKit

extension SampleLoginFeature: EndpointProvider {
    /// The login page for someone who may be logged in already, and the login itself.
    static let path = "/console/sample"

    package static let endpoints: [Endpoint] = [
        .page(
            path, name: "samplePeople", permission: .open, traits: [.translated],
            summary: "The login page with the sample people; only in a demo.", problems: [404]
        ) { try SampleLoginHandler($0).samplePeople() },
        Endpoint(
            logIn, name: "logInAsSamplePerson", permission: .open,
            documentation: .json(
                "Starts a session as a sample person; only in a demo.", logIn, statuses: [204],
                problems: [403, 404, 429, 503])
        ) { try await SampleLoginHandler($0).logInAsSamplePerson() },
        .json(
            Route<SampleIntent, SampleStamp>(.post, path + "/stamps"), name: "signAsSamplePerson",
            permission: .everyone, summary: "Signs for a sample person; only in a demo.",
            problems: [404]
        ) { try SampleLoginHandler($0).sign($1) },
        .page(
            SampleLink.path, name: "sampleLink", permission: .open, traits: [],
            summary: "The switch for the clinic's link; only in a demo.", problems: [404]
        ) { try await SampleLinkHandler($0).switchLink() },
        Endpoint(
            .post, SampleLink.path, name: "switchSampleLink", permission: .open,
            documentation: APIOperation(
                summary: "Cuts or restores the clinic's link; only in a demo.",
                body: [("application/x-www-form-urlencoded", APISchema.map(APISchema.string))],
                answers: [(204, [])], problems: [403, 404, 413, 415])
        ) { try await SampleLinkHandler($0).switchLink() },
    ]

    private static let logIn = Route<ChosenPerson, NoBody>(.post, path)

    /// The people whom this request may log in as without a credential.
    static func logins(for head: HTTPRequest, _ handlers: Handlers) throws -> [LoginChoice] {
        try demoDirectory(for: head, handlers).map(LoginChoice.read) ?? []
    }

    /// The step that the demo's set-up has reached, while it lasts.
    static func progress(for head: HTTPRequest, _ handlers: Handlers) throws -> SampleProgress? {
        try demoDirectory(for: head, handlers).flatMap(SampleProgress.read)
    }

    /// The node's data directory, if it belongs to a demo and the request comes from this machine.
    private static func demoDirectory(for head: HTTPRequest, _ handlers: Handlers) -> String? {
        let node = handlers.node
        let isDemo = node.identity.genesis.body.parameters.sample
        return isDemo && handlers.configuration.isLocal(head)
            ? node.configuration.directory.path : nil
    }
}

private struct ChosenPerson: Codable {
    let label: String
}

private struct SampleIntent: Codable {
    let id: Digest
    /// A `StampPurpose`.
    let purpose: Int
}

private struct SampleStamp: Codable {
    /// A `WireStamp`, in hex.
    let stamp: String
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

private struct SampleLoginHandler: RouteHandler {
    let context: RouteContext

    private func requireSampleLogins() throws -> [LoginChoice] {
        try requireNoQuery()
        let logins = try SampleLoginFeature.logins(for: call.head, handlers)
        guard !logins.isEmpty else {
            throw NodeError(
                .notFound, "one-click login is available only in `cairn demo`, on its own machine",
                hint: "log in with a passkey or a log-in link")
        }
        return logins
    }

    /// GET /console/sample
    func samplePeople() throws -> Response {
        try requireNoQuery()
        if try SampleLoginFeature.progress(for: call.head, handlers) == nil {
            _ = try requireSampleLogins()
        }
        return LogInPage.answer(
            network: node.identity.genesis.body.name, accountLink: handlers.accountLink(),
            sections: handlers.logInSections(for: call.head))
    }

    /// POST /console/sample: sets the session cookie.
    func logInAsSamplePerson() async throws -> Response {
        let logins = try requireSampleLogins()
        guard call.isSameOrigin else {
            throw NodeError(
                .forbidden, "a session cannot be started from another site",
                hint: "open the console directly")
        }
        let label = try await call.json(
            ChosenPerson.self, limitBytes: GatewayLimits.tokenBodyBytesMax, ignoring: .unknownFields
        ) { $0.label }
        guard case .local(let id, _) = logins.first(where: { $0.label == label })?.account,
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
        let cookie = handlers.cookie.set(
            try handlers.beginSession(of: person.id), isSecure: call.isSecure)
        return Response.empty(.noContent, headers: [.setCookie: cookie])
    }

    /// POST /console/sample/stamps: stands in for the passkey that an invented person lacks.
    func sign(_ intent: SampleIntent) throws -> SampleStamp {
        let own = "\(try caller.person)"
        let keys = try requireSampleLogins().flatMap { login -> [LoginChoice.Key] in
            if case .local(own, let keys) = login.account { keys } else { [] }
        }
        guard let secret = keys.first?.pkcs8, let purpose = StampPurpose(rawValue: intent.purpose)
        else { throw NodeError(.notFound, "the demo has no key for this person and purpose") }
        let key = WalletKey(try P256.Signing.PrivateKey(derRepresentation: secret))
        let stamp = try key.stamp(intent: intent.id, purpose: purpose)
        return SampleStamp(stamp: Hex.encode(Wire.encode(stamp.wire)))
    }
}

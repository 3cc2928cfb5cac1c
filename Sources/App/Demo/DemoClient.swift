import CairnKit

/// Calls a member's API as the owner of a wallet.
struct DemoClient: Sendable {
    let url: String
    let wallet: Wallet

    static let channel = "main"

    init(_ url: String, wallet path: String) throws {
        self.url = url
        wallet = try WalletFile.read(path).unlock(passphrase: nil)
    }

    func with<Result: Sendable>(
        _ body: (CairnHTTPClient) async throws -> Result
    ) async throws -> Result {
        guard let address = HTTPURL(base: url) else {
            throw CommandFailure.usage("\(url) is not a valid address", hint: "check --port")
        }
        return try await CairnHTTPClient.with(
            server: address, credentials: .wallet(wallet), body: body)
    }

    /// Returns `nil` where the node has no such thing.
    func get(_ target: String) async throws -> JSONView? {
        do {
            return try await send(ClientRequest(.get, target))
        } catch ClientError.notFound {
            return nil
        }
    }

    /// The elements of one array in the response.
    func list(_ name: String, at target: String) async throws -> [JSONView] {
        let items = try await get(target)?.items(name) ?? []
        // A search's notices are no results.
        return items.filter { $0["search"]?["mode"]?.isString("outcome") != true }
    }

    @discardableResult
    func send(
        _ method: ClientRequest.Method, _ target: String, _ body: some Sequence<UInt8>,
        as mediaType: String, idempotencyKey: String? = nil
    ) async throws -> JSONView {
        let key = idempotencyKey.map { [("idempotency-key", $0)] } ?? []
        return try await send(
            ClientRequest(
                method, target, headers: [("content-type", mediaType)] + key,
                body: .bytes(Array(body), digest: nil)))
    }

    /// Posts a form of the console.
    func submit(form path: String, _ values: KeyValuePairs<String, String>) async throws {
        let body = values.map { "\($0)=\(SearchLinks.encoded($1))" }.joined(separator: "&")
        let request = ClientRequest(
            .post, path, headers: [("content-type", "application/x-www-form-urlencoded")],
            body: .bytes(Array(body.utf8), digest: nil))
        _ = try await with { try await $0.send(request) }
    }

    /// Signs a command of a contract, and waits until it is in a block.
    func submit(_ command: [UInt8], to contract: String) async throws {
        _ = try await with {
            try await $0.submit(command, to: contract, wallet, channel: Self.channel)
        }
    }

    /// Has an administrator give themselves a role, unless they have it.
    func takeRole(_ role: String) async throws {
        let roles = try await list("roles", at: "/api/v1/people/me")
        guard !roles.contains(where: { $0.string == role }) else { return }
        let grant = PeopleCommand.grantRole(person: wallet.person, role: role)
        try await submit(grant.bytes, to: "people")
    }

    private func send(_ request: ClientRequest) async throws -> JSONView {
        try await with { try await $0.answer(to: .untyped(request)) }
    }
}

extension DemoLayout {
    /// Acts as the administrator who set the member up.
    func client(_ member: DemoMember) throws -> DemoClient {
        try DemoClient(url(member), wallet: wallet(member))
    }

    func client(_ user: DemoUser) throws -> DemoClient {
        try DemoClient(url(user.member), wallet: wallet(user))
    }
}

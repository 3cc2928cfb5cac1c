import CairnKit

extension PreparedRequests {
    /// Requests that carry a bearer token.
    init(server: HTTPURL, token: String, headers: [(String, String)] = []) {
        self.init(server: server, headers: [("Authorization", "Bearer \(token)")] + headers)
    }

    /// Sends requests until the time is over or `request` returns `nil`.
    ///
    /// - Parameters:
    ///   - items: how many things one response counts for.
    ///   - request: makes a request from its number, counted from 0 over all connections.
    ///   - check: throws for a response that must not count.
    @discardableResult
    func measure(
        connections: Int, for duration: Duration? = nil, items: Int = 1,
        request: @escaping @Sendable (Int) -> Request?,
        check: @escaping @Sendable (Answer) throws -> Void
    ) async throws -> Measured {
        let next = Atomic(0)
        let results = (0..<connections).map { _ in Results() }
        let start = ContinuousClock.now
        try await send(connections: connections) { _ in
            if let duration, ContinuousClock.now >= start + duration { return nil }
            return request(next.add(1, ordering: .relaxed).oldValue)
        } take: { connection, answer in
            try check(answer)
            results[connection].add(answer.took, items: items)
        }
        return Measured(sum: results.map(\.measured), since: start)
    }
}

extension PreparedRequests.Answer {
    /// - Parameter what: the error message, up to the word "status".
    func require(_ expected: Int, _ what: String = "a request returned", code: String) throws {
        guard status == expected else {
            throw CommandFailure.failedRun("\(what) status \(status)", code: code)
        }
    }
}

extension CommandFailure {
    /// The node did not do the work that was to be measured.
    static func failedRun(_ message: String, code: String = "not-accepted") -> CommandFailure {
        CommandFailure(
            .checkFailed, code, message,
            hint: "run it again; if it persists, this is a bug in Cairn")
    }
}

extension CairnHTTPClient {
    /// Has an administrator give themselves a role.
    func grant(_ role: Role, to wallet: Wallet) async throws {
        let grant = PeopleCommand.grantRole(person: wallet.person, role: role.rawValue)
        try await submit(grant.bytes, to: "people", version: grant.version, wallet, channel: "main")
    }
}

import CairnKit

/// Measures transactions that this process submits to a server process over HTTP. Each creates one
/// encrypted record and carries its author's own P-256 signature.
enum SubmitBench {
    private static let batchItems = 500
    private static let batchWorkers = 16
    private static let singleWorkers = 256
    private static let contentBytes = 256
    /// Transactions signed in advance for each second of the run; no two-core machine handles more.
    private static let rateMax = 20_000
    /// The most transactions signed in advance, however long the run. This bounds memory.
    private static let preparedMax = 400_000

    static func run(
        seconds: Int, single: Bool, folder: BenchFolder
    ) async throws -> BenchResult {
        let server = try ServerProcess(data: folder.path + "/data")
        defer { server.stop() }
        let key = SigningKey.p256(P256.Signing.PrivateKey())
        let bound = await VerificationBound.measure(key).rate
        let (wallet, token) = try await server.withClient { client, wallet in
            try await addKey(key, of: wallet, client)
            return (wallet, try await client.token().token)
        }
        let workers = single ? singleWorkers : batchWorkers
        let size = single ? 1 : batchItems
        let count = min(seconds * rateMax, preparedMax) / size
        let bodies = try await prepare(count, of: size, wallet: wallet, key: key)
        let requests = PreparedRequests(server: server.address, token: token, headers: protobuf)
        let measured = try await requests.measure(
            connections: workers, for: .seconds(seconds), items: size
        ) { index in
            index < bodies.count ? .init(target, body: bodies[index]) : nil
        } check: { answer in
            guard answer.status == 200, try accepted(answer.body).count == size else {
                throw CommandFailure.failedRun("not every transaction has a receipt")
            }
        }
        return BenchResult(
            name: single ? "submit --single" : "submit", measured, unit: "transactions/s",
            bound: bound, boundName: "P-256 verification alone, all cores",
            fsyncP99Ms: folder.fsyncP99())
    }

    static func addKey(
        _ key: SigningKey, of wallet: Wallet, _ client: CairnHTTPClient
    ) async throws {
        var command = WirePeopleCommand()
        command.addKey.person = wallet.person.bytes.field
        command.addKey.key = try key.publicKey().wire
        let intent = try StampedIntent(
            contract: Contracts.Name.people.rawValue, command: Wire.encode(command),
            channel: "main", wallet: wallet, nowMs: WallClock.nowMs(), nonce: Fresh.identifier())
        _ = try await client.submit([intent], channel: "main")
    }

    static let target = "/api/v1/ledger/main/transactions"
    static let protobuf = [
        ("Content-Type", "application/x-protobuf"), ("Accept", "application/x-protobuf"),
    ]

    /// Bodies of requests, made on all cores before anything is measured.
    static func prepare(
        _ count: Int, of size: Int, wallet: Wallet, key: SigningKey
    ) async throws -> [[UInt8]] {
        try await prepare(count, of: size) { try item(wallet, key) }
    }

    /// Builds request bodies in advance for any kind of transaction.
    static func prepare(
        _ count: Int, of size: Int, item: @escaping @Sendable () throws -> WireSubmitItem
    ) async throws -> [[UInt8]] {
        try await Workers.prepare(count, chunk: max(1, 500 / size)) {
            var request = WireSubmitRequest()
            request.items = try (0..<size).map { _ in try item() }
            return Wire.encode(request)
        }
    }

    static func item(_ wallet: Wallet, _ key: SigningKey) throws -> WireSubmitItem {
        let secret = Fresh.identifier().bytes + Fresh.identifier().bytes
        var content = [UInt8]()
        var random = QuickRandom()
        while content.count < contentBytes { content += Identifier(using: &random).bytes }
        let write = RecordsCommand.Write(
            record: Fresh.identifier(), previous: 0,
            commitment: Commitment(content: content, secret: Digest(secret) ?? .zero))
        let now = WallClock.nowMs()
        let intent = Intent(
            network: wallet.network, channel: "main", author: wallet.person,
            notBeforeMs: now - Duration.minutes(1).ms, notAfterMs: now + 500_000,
            nonce: Fresh.identifier(),
            contract: Contracts.Name.records.rawValue,
            contractVersion: RecordsCommand.elementsVersion,
            command: RecordsCommand.bytes([write])
        ).bytes
        var item = try signed(intent, with: key)
        var sealed = WireContent()
        sealed.content = content.field
        sealed.secret = secret.field
        sealed.sealed = true
        item.contents = [sealed]
        return item
    }

    static func signed(_ intent: [UInt8], with key: SigningKey) throws -> WireSubmitItem {
        var item = WireSubmitItem()
        item.intent = intent.field
        item.stamps = [
            try EStamp(intent: Intent.id(of: intent), purpose: .author, signingWith: key).wire
        ]
        return item
    }

    /// The ids of the transactions that an answer has receipts for.
    ///
    /// - Throws: where one was not accepted.
    static func accepted(_ answer: [UInt8]) throws -> [Digest] {
        try Wire.decode(
            WireSubmitResponse.self, from: answer, what: "submit response",
            limitBytes: CairnHTTPClient.answerBytesMax
        ).results.map { result in
            guard result.error.isEmpty, result.hasReceipt, result.receipt.refused.isEmpty else {
                throw CommandFailure.failedRun(
                    "a transaction was not accepted: \(result.error)\(result.receipt.refused)")
            }
            return try Digest(field: result.receipt.transaction, of: "receipt")
        }
    }
}

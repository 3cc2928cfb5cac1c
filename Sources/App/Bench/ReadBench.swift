import CairnKit

/// Reads over HTTP by this process from a server process, each with a token: of single resources,
/// or of the ledger's transactions and the proofs that they are in its log.
enum ReadBench {
    static let connections = 64
    /// Transactions that reads choose from, in blocks as a load makes them.
    private static let transactions = 10_000
    /// Transactions of one request while these are made.
    private static let transactionsTogether = 500
    private static let ledger = "/api/v1/ledger/main/transactions/"

    static func run(
        seconds: Int, ofLedger: Bool, folder: BenchFolder
    ) async throws -> BenchResult {
        let server = try ServerProcess(data: folder.path + "/data")
        defer { server.stop() }
        let targets = try await server.withClient { client, wallet in
            ofLedger ? try await submit(client, wallet) : try await load(client)
        }
        let requests = PreparedRequests(server: server.address, token: try await server.token())
        // Before the reads and after them: the machine may be busier in one half.
        let part = Duration.seconds(max(1, seconds / 4))
        let before = try await get(["/livez"], for: part, requests)
        let begun = server.processorSeconds()
        let read = try await get(targets, for: .seconds(seconds), requests)
        let used = (server.processorSeconds() - begun) * 1e6 / Double(max(1, read.done))
        var details = [BenchResult.Detail]()
        if ofLedger {
            let proofs = try await get(
                targets.map { $0 + "/proof" }, for: .seconds(max(1, seconds / 2)), requests)
            details = [
                .init(
                    name: "proofs", words: "inclusion proofs:",
                    value: proofs.perSecond, unit: "per second")
            ]
        } else {
            let receipts = try await ReceiptBench.measure(
                connections, seconds: max(1, seconds / 4), in: folder.path + "/receipts")
            let receipt =
                receipts.processorSeconds * 1e6 / Double(max(1, receipts.measured.done))
            details = [
                .init(
                    name: "cpu_us", words: "CPU time per read:", value: used, unit: "µs"),
                .init(
                    name: "receipt_us", words: "audit event share, measured separately:",
                    value: receipt, unit: "µs"),
                .init(
                    name: "cpu_cost", words: "CPU cost of an audited read:",
                    value: used / max(1, used - receipt), unit: "times an unaudited read"),
            ]
        }
        let after = try await get(["/livez"], for: part, requests)
        if !ofLedger {
            details += try await ReceiptCost.measure(
                seconds: seconds, in: folder.path + "/in-turn")
        }
        return BenchResult(
            name: ofLedger ? "read --ledger" : "read", read, unit: "reads/s",
            bound: (before.perSecond + after.perSecond) / 2,
            boundName: "/livez on the same number of connections", fsyncP99Ms: folder.fsyncP99(),
            details: details)
    }

    /// Stores some bundles of `cairn bench load` and gives the paths of their observations.
    static func load(_ client: CairnHTTPClient) async throws -> [String] {
        var targets = [String]()
        for number in 0..<10 {
            let answer = try await client.send(
                ClientRequest(
                    .post, "/fhir", headers: [("Content-Type", "application/fhir+json")],
                    body: .bytes(BenchBundle(number).bytes, digest: nil)))
            let document = try JSONDocument(parsing: answer.body)
            guard let entries = document.root["entry"]?.elements else { continue }
            for entry in entries {
                let location = entry["response"]?["location"]?.string ?? ""
                let parts = location.split(separator: "/")
                if parts.count >= 2, parts[0] == "Observation" {
                    targets.append("/fhir/\(parts[0])/\(parts[1])")
                }
            }
        }
        return targets
    }

    /// Hands in transactions of `cairn bench submit` and gives their paths, in any order.
    private static func submit(
        _ client: CairnHTTPClient, _ wallet: Wallet
    ) async throws -> [String] {
        let bodies = try await SubmitBench.prepare(
            transactions / transactionsTogether, of: transactionsTogether, wallet: wallet,
            key: wallet.defaultKey.signingKey)
        var targets = [String]()
        for body in bodies {
            let answer = try await client.send(
                ClientRequest(
                    .post, SubmitBench.target, headers: SubmitBench.protobuf,
                    body: .bytes(body, digest: nil)))
            targets += try SubmitBench.accepted(answer.body).map { ledger + "\($0)" }
        }
        return targets.shuffled()
    }

    /// Asks for the targets in turn; every answer must be one.
    static func get(
        _ targets: [String], on connections: Int = ReadBench.connections, for duration: Duration,
        _ requests: PreparedRequests
    ) async throws -> Measured {
        try await requests.measure(connections: connections, for: duration) { number in
            .init(targets[number % targets.count])
        } check: { answer in
            try answer.require(200, "a read returned", code: "not-read")
        }
    }
}

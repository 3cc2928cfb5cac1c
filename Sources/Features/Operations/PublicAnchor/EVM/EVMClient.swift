import CairnKit

/// Ethereum's JSON-RPC. Every failure is a `NodeError` in fixed words, since those of the endpoint
/// and of the HTTP client may repeat the URL.
struct EVMClient: Sendable {
    struct Block: Sendable {
        let number: UInt64
        /// Since 1970.
        let seconds: UInt64
        let hash: String?
        /// `nil` on a chain without EIP-1559.
        let baseFeeWei: UInt64?
    }

    /// What no reorganisation is expected to remove. Most endpoints no longer have that block's
    /// state, so the contract is read at the latest one, and its entries are judged by their times.
    struct Finality: Sendable {
        let number, seconds: UInt64
        /// The time of the next block. Several blocks may share a second.
        let openSeconds: UInt64

        func covers(seconds: UInt64) -> Bool { seconds < openSeconds }
    }

    let endpoint: EVMEndpoint
    let http: OutsideClient

    /// A block lists the hashes of its transactions.
    private static let answerBytesMax = 8 << 20
    /// The HTTP client limits only the wait for an answer's head.
    private static let timeout = Duration.seconds(60)
    private static let silence = failure("does not answer")
    private static let throttled = failure("is rate-limiting this node (HTTP 429)")
    private static let unpaid = failure("wants payment: the provider's quota is used up (HTTP 402)")

    /// Whether further requests would fail as well.
    static func isOutage(_ error: any Error) -> Bool {
        [silence, throttled, unpaid].contains { $0.message == (error as? NodeError)?.message }
    }

    /// How clients say that a transaction needs a higher price to get further.
    static let priceRefusals = [
        "underpriced", "known", "already imported", "fee too low", "replace",
    ]
    private static let refusals = priceRefusals + ["insufficient funds", "nonce", "revert"]

    static func failure(_ what: String) -> NodeError {
        NodeError(.unavailable, "the anchor endpoint \(what)", hint: "check --anchor-rpc")
    }

    @discardableResult
    func ask(_ method: String, _ parameters: [any JSONWritable]) async throws -> JSONView {
        let request = JSONObject(members: [
            ("jsonrpc", "2.0".jsonValue), ("id", 1.jsonValue), ("method", method.jsonValue),
            ("params", .array(parameters.map { $0.jsonValue })),
        ])
        let answer: (status: Int, body: [UInt8])
        do {
            answer = try await withTimeout(Self.timeout) { [body = request.bytes] in
                try await http.post(
                    endpoint.url, mediaType: "application/json", body,
                    limitBytes: Self.answerBytesMax, authorization: endpoint.authorization)
            }
        } catch { throw Self.silence }
        let json = try? JSONDocument(parsing: answer.body).root
        let code = json?["error"]?["code"]?.scalarText
        // EIP-1474 has -32005 for an exceeded limit.
        if answer.status == 429 || code == "429" || code == "-32005" { throw Self.throttled }
        if answer.status == 402 { throw Self.unpaid }
        if let message = json?["error"]?["message"]?.string?.lowercased() {
            let words = message.replacing("unknown", with: "")
            let reason = Self.refusals.first { words.contains($0) }
            throw Self.failure("refused \(method)" + (reason.map { ": \($0)" } ?? ""))
        }
        guard answer.status == 200, let result = json?["result"] else {
            throw Self.failure("gave no result for \(method) (HTTP \(answer.status))")
        }
        return result
    }

    func number<Number: FixedWidthInteger & UnsignedInteger>(
        _ method: String, _ parameters: any JSONWritable...
    ) async throws -> Number {
        try Self.number(await ask(method, parameters))
    }

    func bytes(_ method: String, _ parameters: any JSONWritable...) async throws -> [UInt8] {
        guard let text = try await ask(method, parameters).string, text.hasPrefix("0x"),
            let bytes = Hex.decode(text.dropFirst(2).lowercased())
        else { throw Self.failure("gave malformed data") }
        return bytes
    }

    /// - Parameter name: a tag or a quantity.
    func block(_ name: String = "latest") async throws -> Block {
        let block = try await ask("eth_getBlockByNumber", [name, false])
        let seconds: UInt32 = try Self.number(block["timestamp"])
        return Block(
            number: try Self.number(block["number"]), seconds: UInt64(seconds),
            hash: block["hash"]?.string,
            baseFeeWei: block["baseFeePerGas"]?.string == nil
                ? nil : try Self.number(block["baseFeePerGas"]) as UInt64)
    }

    func finality(below latest: Block) async throws -> Finality {
        let final = try await finalBlock(below: latest)
        guard final.number < latest.number else {
            return Finality(
                number: latest.number, seconds: latest.seconds, openSeconds: latest.seconds + 1)
        }
        let next = try await block((final.number + 1).quantity)
        return Finality(number: final.number, seconds: final.seconds, openSeconds: next.seconds)
    }

    private func finalBlock(below latest: Block) async throws -> Block {
        if let depth = endpoint.confirmations {
            return try await block((latest.number - min(depth, latest.number)).quantity)
        }
        do {
            return try await block("finalized")
        } catch  where !Self.isOutage(error) {
            throw Self.failure(
                "names no finalized block; such a chain needs --anchor-confirmations")
        }
    }

    private static func number<Number: FixedWidthInteger>(_ json: JSONView?) throws -> Number {
        guard let text = json?.string, text.hasPrefix("0x"),
            let number = Number(text.dropFirst(2), radix: 16)
        else { throw failure("gave a malformed number") }
        return number
    }
}

extension EVMCall {
    /// For `eth_call` and `eth_estimateGas`.
    func json(from sender: EVMAddress? = nil) -> JSONObject {
        JSONObject([
            "from": sender?.description, "to": to?.description, "value": wei.quantity,
            "data": "0x" + Hex.encode(data),
        ])
    }
}

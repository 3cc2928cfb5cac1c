import Contracts
package import Identity
package import LedgerCore

/// A signed intent, ready to submit to a node.
package struct StampedIntent: Sendable {
    package let intentBytes: [UInt8]
    package let stamps: [EStamp]
    /// The transaction's id.
    package let id: Digest
    /// The contents that a `records` command commits to, in order.
    var contents: [WireContent] = []

    /// Signs a command with the wallet's default key.
    ///
    /// - Parameters:
    ///   - lastsMs: how long it is valid, from `nowMs`.
    ///   - version: the contract version.
    package init(
        contract: String, command: [UInt8], channel: String, wallet: Wallet, nowMs: UInt64,
        lastsMs: UInt64 = StampBuilder.afterMs, nonce: Identifier, version: UInt32 = 1
    ) throws {
        let intent = StampedIntent.intent(
            contract: contract, version: version, command: command, channel: channel,
            wallet: wallet, nowMs: nowMs, lastsMs: lastsMs, nonce: nonce)
        intentBytes = intent.bytes
        id = Intent.id(of: intentBytes)
        stamps = [try wallet.defaultKey.stamp(intent: id, purpose: .author)]
    }

    /// Wraps an intent whose signatures have all been collected.
    package init(_ act: CollectedAct) {
        intentBytes = act.intentBytes
        id = act.id
        stamps = act.stamps
    }

    /// An intent by the wallet's owner, valid from shortly before `nowMs` to `nowMs + lastsMs`.
    package static func intent(
        contract: String, version: UInt32 = 1, command: [UInt8], channel: String, wallet: Wallet,
        nowMs: UInt64, lastsMs: UInt64 = StampBuilder.afterMs, nonce: Identifier
    ) -> Intent {
        Intent(
            network: wallet.network, channel: channel, author: wallet.person,
            notBeforeMs: nowMs - min(nowMs, StampBuilder.beforeMs),
            notAfterMs: nowMs + lastsMs, nonce: nonce, contract: contract,
            contractVersion: version, command: command)
    }
}

extension CairnHTTPClient {
    /// Signs one command with the wallet's default key and submits it.
    ///
    /// - Parameters:
    ///   - version: the contract version.
    ///   - nowMs: the signing time; by default, now.
    ///   - lastsMs: how long it is valid.
    /// - Returns: the transaction's id.
    @discardableResult
    package func submit(
        _ command: [UInt8], to contract: String, version: UInt32 = 1, _ wallet: Wallet,
        channel: String, nowMs: UInt64? = nil, lastsMs: UInt64 = StampBuilder.afterMs
    ) async throws -> Digest {
        let fromMs = if let nowMs { nowMs } else { await stampClock(channel)() }
        let intent = try StampedIntent(
            contract: contract, command: command, channel: channel, wallet: wallet,
            nowMs: fromMs, lastsMs: lastsMs, nonce: Fresh.identifier(), version: version)
        _ = try await submit([intent], channel: channel)
        return intent.id
    }

    /// Submits transactions, and waits until they are in a block.
    ///
    /// - Returns: a receipt for each that was accepted.
    /// - Throws: ``ClientError``, `refused` with the contract's reason for the first that was not.
    package func submit(_ intents: [StampedIntent], channel: String) async throws -> [WriteReceipt]
    {
        var request = WireSubmitRequest()
        request.items = intents.map { intent in
            var item = WireSubmitItem()
            item.intent = intent.intentBytes.field
            item.stamps = intent.stamps.map(\.wire)
            item.contents = intent.contents
            return item
        }
        let target = "/api/v1/ledger/\(RequestTarget.segment(channel))/transactions"
        let (answer, isAgain) = try await handIn(
            ClientRequest(
                .post, target,
                headers: [
                    ("Content-Type", "application/x-protobuf"),
                    ("Accept", "application/x-protobuf"),
                ], body: .bytes(Wire.encode(request), digest: nil)),
            // A repeated record write would fail as a version conflict, not as a duplicate.
            mayRepeat: intents.allSatisfy(\.contents.isEmpty))
        let response: WireSubmitResponse
        do {
            response = try Wire.decode(
                WireSubmitResponse.self, from: answer.body, what: "submit response",
                limitBytes: CairnHTTPClient.answerBytesMax)
        } catch {
            throw ClientError.unexpected(what: error.description)
        }
        guard response.results.count == intents.count else {
            throw ClientError.unexpected(what: "\(response.results.count) results")
        }
        return try zip(intents, response.results).map {
            try receipt($0, $1, isAgain: isAgain)
        }
    }

    /// Sends intents, and resends them once if the outcome is unknown: the ledger drops duplicates.
    /// A manual retry would sign a new intent and could, for example, create a second share.
    private func handIn(
        _ request: ClientRequest, mayRepeat: Bool
    ) async throws -> (answer: ClientResponse, isAgain: Bool) {
        do {
            return (try await send(request), false)
        } catch let error as ClientError where mayRepeat && error.leavesOpen {
            try await Task.sleep(for: .seconds(1))
            return (try await send(request), true)
        }
    }

    /// Error codes that mean a server failure, not a refusal.
    private static let inability: Set = [
        "busy", "damaged", "unavailable", "halted", "storage-full",
    ]

    /// Converts a failed submission's error text, `code: message`, to a `ClientError`.
    private static func notHandedIn(_ result: WireSubmitResult) -> ClientError {
        let parts = result.error.split(separator: ": ", maxSplits: 1).map(String.init)
        let answer = ClientError.Answer(
            code: parts.first ?? "", message: parts.last ?? "", hint: result.hint)
        return inability.contains(answer.code)
            ? .server(status: 503, answer) : .refused(status: 400, answer)
    }

    /// - Parameter isAgain: this was a retry, so a `duplicate` refusal counts as success.
    private func receipt(
        _ intent: StampedIntent, _ result: WireSubmitResult, isAgain: Bool
    ) throws -> WriteReceipt {
        guard result.error.isEmpty else { throw Self.notHandedIn(result) }
        guard result.hasReceipt, let receipt = try? WriteReceipt(result.receipt),
            receipt.transaction == intent.id
        else {
            throw ClientError.unexpected(
                what: "a receipt is missing or belongs to another transaction")
        }
        if let reason = receipt.refused, !isAgain || reason != "duplicate" {
            var hint = RefusalHint.text(reason) ?? contracts.hint(for: RefusalReason(reason)) ?? ""
            if reason == "policy-not-met" {
                let signed = try Intent(bytes: intent.intentBytes)
                hint = RequiredRole.hint(
                    contract: signed.contract, command: signed.command, among: contracts)
            }
            throw ClientError.refused(
                status: 409,
                .init(
                    code: reason, message: "the ledger refused the transaction: \(reason)",
                    hint: hint))
        }
        return receipt
    }
}

extension ClientError {
    /// Whether the request may have taken effect despite the error.
    fileprivate var leavesOpen: Bool {
        switch self {
        case .unreachable: true
        case .server(let status, _): [429, 502, 503, 504].contains(status)
        case .refused, .notFound, .follows, .unexpected, .file: false
        }
    }
}

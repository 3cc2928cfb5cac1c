import FHIR
package import Identity
package import LedgerCore

extension CollectedAct {
    /// The hand-overs among the stamps; `nil` while one of them waits to be accepted.
    package var chain: HandOverChain? {
        get throws(HandOverChain.Fault) {
            do {
                return try HandOverChain(stamps)
            } catch {
                guard error.kind == .notAccepted else { throw error }
                return nil
            }
        }
    }

    /// The key that may accept what was handed over last; `nil` where nothing waits for that.
    package var receiver: Digest? {
        get throws(HandOverChain.Fault) { try chain == nil ? stamps.last?.receiver : nil }
    }

    /// Hands over to whoever has a key: the author does so first, then whoever accepted last.
    package mutating func handOver(to receiver: Digest, by wallet: Wallet) throws {
        add(
            try EStamp(
                intent: id, purpose: .handOver, after: stamps.last, to: receiver,
                signingWith: wallet.defaultKey.signingKey))
    }

    /// Accepts what was handed over last.
    package mutating func accept(by wallet: Wallet) throws {
        add(
            try EStamp(
                intent: id, purpose: .accept, after: stamps.last,
                signingWith: wallet.defaultKey.signingKey))
    }
}

/// A resource on its way into somebody's hands: its next version has the same content, and stamps
/// of all through whose hands it went.
package struct HandOver: Sendable {
    /// Intent and stamps, which go to the receiver and back. They say nothing of the content.
    package var act: CollectedAct
    private let content: WireContent

    /// The oldest version of the contract records that takes hand-overs.
    package static let recordsVersion: UInt32 = 2

    /// Makes the next version of a resource.
    ///
    /// - Parameters:
    ///   - previous: the version that `resource` is.
    ///   - resource: as the node serves it.
    init(
        _ record: Identifier, previous: UInt32, resource: [UInt8], by wallet: Wallet,
        channel: String, nowMs: UInt64
    ) throws {
        let secret = Fresh.digest()
        var content = WireContent()
        content.content = resource.field
        content.secret = secret.bytes.field
        content.mediaType = "application/fhir+json"
        self.content = content
        let write = RecordsCommand.Write(
            record: record, previous: previous,
            commitment: Commitment(content: resource, secret: secret) {
                ElementLines.visit(resource, $0)
            })
        act = CollectedAct(
            StampedIntent.intent(
                contract: "records", version: HandOver.recordsVersion,
                command: RecordsCommand.bytes([write]), channel: channel, wallet: wallet,
                nowMs: nowMs, lastsMs: CollectedAct.lastsMs, nonce: Fresh.identifier()))
        try act.stamp(with: wallet)
    }

    /// What is handed in once the chain is accepted to its end.
    package var stamped: StampedIntent {
        var intent = StampedIntent(act)
        intent.contents = [content]
        return intent
    }
}

extension CairnHTTPClient {
    /// Reads a resource's newest version, and hands it over to whoever has a key.
    ///
    /// - Parameter resource: type and id.
    package func handOver(
        _ resource: String, to receiver: Digest, by wallet: Wallet, channel: String, nowMs: UInt64
    ) async throws -> HandOver {
        let answer = try await send(
            ClientRequest(
                .get, RequestTarget.encoded("/fhir/\(resource)"),
                headers: [("Accept", "application/fhir+json")]))
        guard answer.header("Cairn-Custodian") == nil else {
            throw ClientError.refused(
                status: 403,
                .init(
                    code: "forbidden",
                    message: "this is a shared copy of another member's record",
                    hint: "only people at the custodian member can hand it over"))
        }
        guard let record = answer.header("Cairn-Record").flatMap({ Identifier(hex: $0) }),
            let document = try? JSONDocument(parsing: answer.body),
            let version = document.root["meta"]?["versionId"]?.string.flatMap({ UInt32($0) })
        else { throw ClientError.unexpected(what: "the record id is missing") }
        var made = try HandOver(
            record, previous: version, resource: answer.body, by: wallet, channel: channel,
            nowMs: nowMs)
        try made.act.handOver(to: receiver, by: wallet)
        return made
    }
}

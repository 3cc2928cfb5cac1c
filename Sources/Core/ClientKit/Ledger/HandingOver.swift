import FHIR
package import Identity
package import LedgerCore

extension CollectedAct {
    /// The chain of hand-overs; `nil` while one awaits acceptance.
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

    /// The key that may accept the pending hand-over; `nil` if there is none.
    package var receiver: Digest? {
        get throws(HandOverChain.Fault) { try chain == nil ? stamps.last?.receiver : nil }
    }

    /// Hands over to a key's owner. The author does so first, then the last person to accept.
    package mutating func handOver(to receiver: Digest, by wallet: Wallet) throws {
        add(
            try EStamp(
                intent: id, purpose: .handOver, after: stamps.last, to: receiver,
                signingWith: wallet.defaultKey.signingKey))
    }

    /// Accepts the pending hand-over.
    package mutating func accept(by wallet: Wallet) throws {
        add(
            try EStamp(
                intent: id, purpose: .accept, after: stamps.last,
                signingWith: wallet.defaultKey.signingKey))
    }
}

/// A hand-over of a resource: a new version with the same content, signed by each holder in turn.
package struct HandOver: Sendable {
    /// The intent and signatures, sent to the receiver and back. They reveal no content.
    package var act: CollectedAct
    private let content: WireContent

    /// The first version of the `records` contract that supports hand-overs.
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

    /// The transaction to submit once the last hand-over is accepted.
    package var stamped: StampedIntent {
        var intent = StampedIntent(act)
        intent.contents = [content]
        return intent
    }
}

extension CairnHTTPClient {
    /// Reads a resource's newest version, and hands it over to a key's owner.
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

package import Contracts
import FHIR
package import Identity
package import LedgerCore
import NIOCore

/// Commands of the contract release: files that several people must agree to hand out.
package enum ReleaseAct: Sendable {
    /// For what the holder's node prepared, answered by a time in ms since 1970.
    case ask(PreparedRelease, purpose: String, untilMs: UInt64)
    /// `reason` is a code that stands on the ledger.
    case answer(Digest, agrees: Bool, reason: String)
    /// Whom the member's files take from now on, and for how long they can be fetched; 0: a day.
    case policy(SignaturePolicy, openMs: UInt64)

    /// The contract's own message.
    package var bytes: [UInt8] {
        var command = WireReleaseCommand()
        switch self {
        case .ask(let prepared, let purpose, let untilMs):
            command.ask.holder = prepared.holder.bytes.field
            command.ask.terms = prepared.terms.bytes.field
            command.ask.purpose = purpose
            command.ask.untilMs = untilMs
        case .answer(let release, let agrees, let reason):
            command.answer.release = release.bytes.field
            command.answer.approved = agrees
            command.answer.reason = reason
        case .policy(let policy, let openMs):
            command.policy.policy = policy.wire
            command.policy.openMs = openMs
        }
        return Wire.encode(command)
    }
}

/// What a node keeps for somebody who is about to ask for a file.
package struct PreparedRelease: Hashable, Sendable {
    package let holder: Identifier
    let terms: Digest
}

extension CairnHTTPClient {
    /// Tells the holder's node which record is wanted, and the card that it is to be sealed to.
    package func prepareRelease(
        _ record: String, for card: SealingCard
    ) async throws -> PreparedRelease {
        var writer = JSONWriter()
        writer.beginObject()
        writer.member("record", record)
        writer.member("card", String(decoding: card.bytes, as: UTF8.self))
        writer.endObject()
        let answer = try await send(
            ClientRequest(
                .post, "/api/v1/releases", headers: [("Content-Type", "application/json")],
                body: .bytes(writer.bytes, digest: nil)))
        guard let root = try? JSONDocument(parsing: answer.body).root,
            let holder = root["holder"]?.string.flatMap({ Identifier(hex: $0) }),
            let terms = root["terms"]?.string.flatMap({ Digest(hex: $0) })
        else { throw ClientError.unexpected(what: "the release terms are missing") }
        return PreparedRelease(holder: holder, terms: terms)
    }

    /// Fetches a file that all agreed to hand out. It comes once, sealed.
    package func fetchRelease(
        _ id: Digest, into sink: @Sendable ([UInt8]) async throws -> Void
    ) async throws {
        try await download(
            ClientRequest(.post, "/api/v1/releases/\(id)"),
            into: { piece in try await sink(Array(piece.readableBytesView)) })
    }
}

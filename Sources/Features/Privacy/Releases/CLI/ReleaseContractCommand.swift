package import CairnKit
import NIOCore
import ReleasesContract

/// Commands of the `release` contract, for files whose release needs several approvals.
package enum ReleaseContractCommand: Sendable {
    /// Requests a prepared release, to be answered by `untilMs` (ms since 1970).
    case ask(PreparedRelease, purpose: String, untilMs: UInt64)
    /// Approves or refuses; `reason` is a code that is recorded on the ledger.
    case answer(Digest, agrees: Bool, reason: String)
    /// Sets who must approve the member's releases, and the download period (0 means a day).
    case policy(SignaturePolicy, openMs: UInt64)

    /// The encoded command.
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

/// Release terms that a node has stored ahead of the request.
package struct PreparedRelease: Hashable, Sendable {
    package let holder: Identifier
    let terms: Digest
}

extension CairnHTTPClient {
    /// Tells the holder's node which record is wanted, and the public keys to encrypt it to.
    package func prepareRelease(
        _ record: String, for card: SealingCard
    ) async throws -> PreparedRelease {
        let body = JSONObject([
            "record": record, "card": String(decoding: card.bytes, as: UTF8.self),
        ])
        let answer = try await post(json: body.bytes, to: "/api/v1/releases")
        guard let root = try? JSONDocument(parsing: answer.body).root,
            let holder = root["holder"]?.string.flatMap({ Identifier(hex: $0) }),
            let terms = root["terms"]?.string.flatMap({ Digest(hex: $0) })
        else { throw ClientError.unexpected(what: "the release terms are missing") }
        return PreparedRelease(holder: holder, terms: terms)
    }

    /// Downloads an approved release. It is encrypted and can be fetched only once.
    package func fetchRelease(
        _ id: Digest, into sink: @Sendable ([UInt8]) async throws -> Void
    ) async throws {
        try await download(
            ClientRequest(.post, "/api/v1/releases/\(id)"),
            into: { piece in try await sink(Array(piece.readableBytesView)) })
    }
}

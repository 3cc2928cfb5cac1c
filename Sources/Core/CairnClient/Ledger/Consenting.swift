import FHIR
package import LedgerCore

/// Commands of the contract basis by which patients permit and forbid, and members ask more of
/// their own staff.
package enum ConsentAct: Sendable {
    /// What a node prepared, and keeps the terms of.
    case open(WireOpenBasis)
    case end(Digest, reason: String)
    case policy(WireAccessPolicy)

    /// The contract's own message.
    package var bytes: [UInt8] {
        var command = WireBasisCommand()
        switch self {
        case .open(let basis): command.open = basis
        case .end(let basis, let reason):
            command.end.basis = basis.bytes.field
            command.end.reason = reason
        case .policy(let policy): command.policy = policy
        }
        return Wire.encode(command)
    }
}

extension CairnHTTPClient {
    /// Has the terms of a FHIR Consent kept; gives what is to be stamped, and the patient as the
    /// node names them.
    ///
    /// - Parameter statute: of the law that demands it, where one does.
    package func prepareConsent(
        _ consent: [UInt8], statute: String? = nil
    ) async throws -> (command: WireOpenBasis, subject: String) {
        let answer = try await send(
            ClientRequest(
                .post, statute.map { "/api/v1/duties?statute=\($0)" } ?? "/api/v1/consents",
                headers: [("Content-Type", "application/json")],
                body: .bytes(consent, digest: nil)))
        guard let root = try? JSONDocument(parsing: answer.body).root,
            let bytes = root["command"]?.string.flatMap({ Hex.decode($0) }),
            let command = try? Wire.decode(
                WireOpenBasis.self, from: bytes, what: "command",
                limitBytes: WireLimit.intentBytes)
        else { throw ClientError.unexpected(what: "the command is missing") }
        return (command, root["subject"]?.string ?? "")
    }
}

import FHIR
package import LedgerCore

/// Commands of the `basis` contract: patients' consent rules and members' staff access policies.
package enum ConsentContractCommand: Sendable {
    /// Opens a basis that a node has prepared and whose terms it stores.
    case open(WireOpenBasis)
    case end(Digest, reason: String)
    case policy(WireAccessPolicy)

    /// The encoded command.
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
    /// Stores a FHIR Consent's terms on the node, and returns the command to sign and the patient's
    /// id there.
    ///
    /// - Parameter statute: the law that requires the access, if any.
    package func prepareConsent(
        _ consent: [UInt8], statute: String? = nil
    ) async throws -> (command: WireOpenBasis, subject: String) {
        let answer = try await post(
            json: consent, to: statute.map { "/api/v1/duties?statute=\($0)" } ?? "/api/v1/consents")
        guard let root = answer.json,
            let bytes = root["command"]?.string.flatMap({ Hex.decode($0) }),
            let command = WireOpenBasis(command: bytes)
        else { throw ClientError.unexpected(what: "the command is missing") }
        return (command, root["subject"]?.string ?? "")
    }
}

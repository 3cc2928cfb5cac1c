import FHIR
package import LedgerCore

/// Commands of the `sharing` contract.
package enum SharingContractCommand: Sendable {
    /// Lets another member read what was prepared, until a time or until it is ended.
    case share(PreparedShare, with: Identifier, purpose: String, untilMs: UInt64?)
    case end(Digest, reason: String)

    /// The encoded command.
    package var bytes: [UInt8] {
        var command = WireSharingCommand()
        switch self {
        case .share(let prepared, let grantee, let purpose, let untilMs):
            command.share.grantee = grantee.bytes.field
            command.share.handles = prepared.handles.sorted().map { $0.bytes.field }
            command.share.operations = ["read"]
            command.share.purpose = purpose
            command.share.untilMs = untilMs ?? 0
            command.share.terms = prepared.terms.bytes.field
        case .end(let share, let reason):
            command.end.share = share.bytes.field
            command.end.reason = reason
        }
        return Wire.encode(command)
    }
}

/// Terms that a node stores until the share that refers to them is signed.
package struct PreparedShare: Sendable {
    package let handles: [Identifier]
    package let terms: Digest
    /// The node's id for the patient.
    package let subject: String
    /// How many records there are now.
    package let count: Int
}

extension CairnHTTPClient {
    /// Stores terms on the node for sharing a patient's records.
    ///
    /// - Parameter records: the records to share; empty for all.
    package func prepareShare(subject: String, records: [String]) async throws -> PreparedShare {
        let query = [("subject", subject)] + records.map { ("record", $0) }
        let answer = try await send(
            ClientRequest(
                .post,
                "/api/v1/shares?"
                    + query.map { "\($0.0)=\(RequestTarget.segment($0.1))" }.joined(separator: "&")
            ))
        guard let root = answer.json,
            let terms = root["terms"]?.string.flatMap({ Digest(hex: $0) }),
            let handles = root["handles"]?.elements.compactMap({
                $0.string.flatMap { Identifier(hex: $0) }
            }), !handles.isEmpty
        else { throw ClientError.unexpected(what: "the share terms are missing") }
        return PreparedShare(
            handles: handles, terms: terms, subject: root["subject"]?.string ?? "",
            count: root["records"]?.numberText.flatMap { Int($0) } ?? 0)
    }
}

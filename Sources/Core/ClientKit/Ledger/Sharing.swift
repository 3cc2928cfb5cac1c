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
    /// How many others are kept back, because they are not known to be ordinary.
    package let heldBack: Int
    /// A line for each of those, if a preview was asked for.
    package let preview: [String]
}

extension CairnHTTPClient {
    /// Stores terms on the node for sharing a patient's records.
    ///
    /// - Parameters:
    ///   - records: the records to share; empty for all.
    ///   - included: records that would be kept back, or `all`.
    package func prepareShare(
        subject: String, records: [String], including included: [String] = [],
        withPreview: Bool = false
    ) async throws -> PreparedShare {
        var query = [("subject", subject)] + records.map { ("record", $0) }
        query += included.map { ("include", $0) }
        if withPreview { query.append(("preview", "true")) }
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
            count: root["records"]?.numberText.flatMap { Int($0) } ?? 0,
            heldBack: root["heldBack"]?.numberText.flatMap { Int($0) } ?? 0,
            preview: root.items("preview").map { item in
                let line = "\(item["record"]?.string ?? "")  \(item["summary"]?.string ?? "")"
                return item["looksSensitive"]?.bool == true ? line + "  (may be sensitive)" : line
            })
    }
}

import FHIR
package import LedgerCore

/// Commands of the `erasure` contract.
package enum ErasureContractCommand: Sendable {
    /// Requests erasure; a privacy officer who gives a reason approves it at the same time.
    case request(records: [Identifier], ground: String, reason: String?)
    case decide(Digest, approved: Bool, reason: String)
    case appeal(Digest, reason: String)
    /// Places a legal hold on records; with `patients`, on all records of those patients.
    case hold(records: [Identifier], patients: Bool, reason: String)
    case lift(Digest, reason: String)
    case retention([WireRetentionRule])

    /// Most records that the ledger accepts in one request or hold.
    package static let recordsMax = 16_384

    /// The encoded command.
    package var bytes: [UInt8] {
        var command = WireErasureCommand()
        switch self {
        case .request(let records, let ground, let reason):
            command.request.records = records.sorted().map { $0.bytes.field }
            command.request.ground = ground
            command.request.reason = reason ?? ""
        case .decide(let erasure, let approved, let reason):
            command.decide.erasure = erasure.bytes.field
            command.decide.approved = approved
            command.decide.reason = reason
        case .appeal(let erasure, let reason):
            command.appeal.erasure = erasure.bytes.field
            command.appeal.reason = reason
        case .hold(let records, let patients, let reason):
            command.hold.records = records.sorted().map { $0.bytes.field }
            command.hold.patients = patients
            command.hold.reason = reason
        case .lift(let hold, let reason):
            command.lift.hold = hold.bytes.field
            command.lift.reason = reason
        case .retention(let rules):
            command.retention.rules = rules.sorted {
                ($0.type, $0.jurisdiction) < ($1.type, $1.jurisdiction)
            }
        }
        return Wire.encode(command)
    }
}

extension CairnHTTPClient {
    /// Fetches an erasure's certificate, waiting while the erasure is in progress.
    package func erasureCertificate(_ id: Digest) async throws -> [UInt8] {
        let answer = try await send(
            ClientRequest(.get, "/api/v1/erasures/\(id)/certificate"))
        guard let certificate = try? CertificateFile.read(answer.body),
            Digest(certificate.erasure) == id
        else {
            throw ClientError.unexpected(what: "the body is not a certificate for this erasure")
        }
        return answer.body
    }

    /// The node's signed statement of what remains of the erased records.
    package func erasureAbsence(_ id: Digest, nonce: Identifier) async throws -> [UInt8] {
        try await send(
            ClientRequest(.get, "/api/v1/erasures/\(id)/absence?nonce=\(nonce)")
        ).body
    }
}

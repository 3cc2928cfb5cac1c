import ClientKit
import Contracts
import StandardContracts

/// What a valid proof says about one version of a record. Only verification creates this value.
///
/// A valid proof can be about any record: compare ``record`` or ``content`` with what you expect.
///
/// ```swift
/// let proof = try await cairn.proof(of: "Patient", id: "123", includingContent: true)
/// let content = try VerifiedProof(verifying: proof, trusting: trustFileBytes).content
/// ```
public struct VerifiedProof: Hashable, Sendable {
    /// The record's id on the ledger: 32 hexadecimal digits.
    public let record: String
    /// The record's version, from 1; 0 if a conditional write found an existing record.
    public let version: Int
    /// The bytes that the ledger committed to; `nil` if the proof does not include them.
    public let content: [UInt8]?

    /// Verifies a proof offline.
    ///
    /// - Parameters:
    ///   - proof: From ``CairnConnection/proof(of:id:includingContent:)`` or `cairn proof`.
    ///   - trust: The contents of a trust file: the members' checkpoint keys as
    ///     `cairn network keys` prints them, or the network's genesis file. It MUST come from
    ///     another source than the proof.
    /// - Throws: ``CairnError``, whose code names the first check that failed.
    public init(verifying proof: [UInt8], trusting trust: [UInt8]) throws {
        guard let trust = try? ProofTrust(file: trust) else {
            throw CairnError(
                code: "usage",
                message: "Invalid trust file. Expected checkpoint keys or a genesis file.")
        }
        let report: ProofReport
        do {
            report = try ProofVerifier(trust: trust, contracts: .standard).verify(proof)
        } catch {
            throw CairnError(code: error.reason.rawValue, message: error.message)
        }
        guard !report.record.isEmpty else {
            throw CairnError(
                code: "another-record", message: "The proof is valid, but is not about a record.")
        }
        record = report.record
        version = Int(report.version)
        content = report.content
    }
}

import CairnKit
import FoundationEssentials

/// A survey's id is the first version of the record that its number names. The ledger accepts one
/// first version, so a number has one key for everybody.
extension Survey {
    static func record(numbered number: Int) throws -> Identifier {
        let digest = Digest.sha256(Array("cairn/v1/survey/\(number)".utf8))
        let start = Data(digest.bytes.prefix(Identifier.size))
        return try Identifier(field: start, of: "survey")
    }

    /// Whether a proof shows this survey under its number.
    ///
    /// - Parameter trust: `nil` trusts the network's genesis.
    /// - Throws: if the proof is invalid.
    func isProven(by proof: [UInt8], in network: Digest, trust: ProofTrust?) throws -> Bool {
        let trust = try trust ?? .genesis(Array(ProofFile.read(proof).genesis))
        let report = try ProofVerifier(trust: trust, contracts: Installation.contracts).verify(
            proof)
        let record = try Self.record(numbered: number)
        let content = report.content ?? []
        guard report.network == "\(network)", report.channel == "main",
            report.record == "\(record)", report.version == 1
        else { return false }
        return try JSONDocument(parsing: content).root["data"]?.string == id
    }
}

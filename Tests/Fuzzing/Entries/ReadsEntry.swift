import ClientKit
import Contracts
import LedgerCore
import StandardContracts

/// What stands in a list of who read a patient's records, between its magic line and its digest. It
/// is then checked as `cairn access-log check` does, against the genesis that it brings.
enum ReadsEntry {
    static func run(_ bytes: [UInt8]) throws -> Bool {
        let body = AccessListFile.magic + bytes
        let file = body + Digest.sha256(body).bytes
        guard let list = try? AccessListFile.read(file) else { return false }
        try expectSame("list of reads", AccessListFile.bytes(list), file)
        if let proof = try? ProofFile.read([UInt8](list.proof)),
            let trust = try? ProofTrust(file: [UInt8](proof.genesis))
        {
            _ = try? AccessListVerifier(trust: trust, contracts: .standard).verify(file)
        }
        return true
    }
}

import CairnClient
import Contracts
import FeatureKit
import FoundationEssentials
import HTTPKit
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore

extension CairnNode {
    /// A proof file without the people who signed nothing in it. With all of them it would outgrow
    /// a call, and show the other network every patient's id and key.
    func trimmed(proof bytes: [UInt8]) throws -> [UInt8] {
        var proof = try ProofFile.read(bytes)
        var signers: Set<Data> = []
        func noteSigners(of transaction: UnverifiedTransaction) throws {
            signers.insert(transaction.intent.author.bytes.field)
            signers.formUnion(
                try transaction.stamps.compactMap { try records.state.keyState($0.key)?.person })
            signers.remove(Data())
        }
        if proof.hasSubject {
            try noteSigners(of: UnverifiedTransaction(bytes: [UInt8](proof.subject.transaction)))
        }
        proof.membership = try proof.membership.reversed().filter { proven in
            let transaction = try UnverifiedTransaction(bytes: [UInt8](proven.transaction))
            let command = Data(transaction.intent.command)
            guard
                transaction.intent.contract != Contracts.Name.people.rawValue
                    || signers.contains(where: { command.offset(of: $0) != nil })
            else { return false }
            try noteSigners(of: transaction)
            return true
        }.reversed()
        let short = ProofFile.bytes(proof)
        // A transaction can depend on somebody who did not sign it.
        let verifier = ProofVerifier(trust: .genesis(identity.genesis.bytes))
        return (try? verifier.verify(short)) == nil ? bytes : short
    }
}

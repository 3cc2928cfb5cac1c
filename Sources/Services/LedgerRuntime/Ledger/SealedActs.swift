package import ChainStore
import Contracts
package import FoundationEssentials
package import LedgerCore

extension LedgerEngine {
    /// What goes to the ledger for a transaction. A patient's or guardian's act goes in this node's
    /// name, with its signer sealed; anything else goes as it is.
    ///
    /// - Throws: `Refusal` if her key or role does not hold.
    func sealingSigner(of verified: VerifiedTransaction) throws -> VerifiedTransaction {
        let signed = verified.transaction
        guard signed.intent.contract != Contracts.Name.records.rawValue,
            let seal = state.signerSeal,
            try SealedSigners.isNeeded(for: verified, at: node, state.overlay)
        else { return verified }
        var intent = signed.intent
        intent.author = node
        // Her own nonce is what keeps others from testing guesses against her intent's id.
        intent.nonce = try Identifier(field: signed.id.bytes.prefix(Identifier.size), of: "nonce")
        let own = try ReceivedIntent(bytes: intent.bytes)
        let stamp = try EStamp(intent: own.id, purpose: .author, signingWith: stampKey)
        var attachment = Attachment()
        attachment.sealedSigner = try seal.seal(signed)
        return try UnverifiedTransaction(own, stamps: [stamp], attachment: attachment)
            .verified { try state.key($0) }
    }
}

extension LedgerState {
    /// The person id in a signer's field that this member sealed; any other field as it is.
    package func unsealed(_ field: Data) -> Data {
        guard field.count == SealedSigner.personBytes else { return field }
        return signerSeal?.open([UInt8](field))?.field ?? field
    }

    /// The same, but only in this member's own entries, since another could copy a sealed field.
    func unsealed(_ field: Data, of member: Data) -> Data {
        Identifier(member) == signerSeal?.member ? unsealed(field) : field
    }

    /// The transaction that a patient or guardian of this member signed, if this one stands for
    /// it; otherwise the same one.
    package func signed(_ transaction: UnverifiedTransaction) -> UnverifiedTransaction {
        transaction.attachment.sealedSigner.flatMap { signerSeal?.open($0) } ?? transaction
    }

    /// Where an accepted transaction lies, by its id or by the one that its signer knows.
    package func place(of id: Digest) throws -> TransactionPlace? {
        if let place = try store.transaction(id) { return place }
        return try SealedSigners.transaction(for: id, overlay).flatMap { try store.transaction($0) }
    }

    func unsealed(_ entry: WireBasisState) -> WireBasisState {
        var entry = entry
        entry.opener = unsealed(entry.opener, of: entry.custodian)
        entry.endedBy = unsealed(entry.endedBy, of: entry.custodian)
        return entry
    }

    func unsealed(_ entry: WireShareState) -> WireShareState {
        var entry = entry
        entry.opener = unsealed(entry.opener, of: entry.custodian)
        entry.endedBy = unsealed(entry.endedBy, of: entry.custodian)
        return entry
    }
}

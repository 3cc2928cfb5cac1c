/// Marks a command that a node submits in the place of the patient or guardian who signed it
/// (docs/design/ledger-metadata.md). Only her own member can read who she is.
package struct SealedSigner: Hashable, Sendable {
    /// The size of an encrypted person id: nonce, id and tag.
    package static let personBytes = 12 + Identifier.size + 16

    /// The id of the intent that she signed. Its nonce stays secret, so no guess of its author can
    /// be tested.
    package let intent: Digest
    /// Her person id, encrypted.
    package let person: [UInt8]
    /// The transaction that she signed, padded and encrypted.
    package let transaction: [UInt8]

    package init(intent: Digest, person: [UInt8], transaction: [UInt8]) {
        self.intent = intent
        self.person = person
        self.transaction = transaction
    }

    init(_ wire: WireSealedSigner) throws(MalformedBytes) {
        guard wire.person.count == Self.personBytes else {
            throw MalformedBytes("sealed signer", .badField)
        }
        self.init(
            intent: try Digest(field: wire.intent, of: "sealed signer"),
            person: [UInt8](wire.person), transaction: [UInt8](wire.transaction))
    }

    var wire: WireSealedSigner {
        var wire = WireSealedSigner()
        wire.intent = intent.bytes.field
        wire.person = person.field
        wire.transaction = transaction.field
        return wire
    }
}

extension UnverifiedTransaction {
    /// The id by which its signer knows it, and which names whatever it opens.
    package var signedID: Digest { attachment.sealedSigner?.intent ?? id }
}

extension Submission {
    /// Whether any of its transactions has a sealed signer.
    package var hasSealedSigner: Bool {
        transactions.contains { $0.attachment.sealedSigner != nil }
    }
}

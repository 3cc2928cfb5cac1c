package import CairnKit
import Erasure

/// Dispenses made from a prescription token. The pharmacy has no copy of the prescription, so they
/// cannot go back as the results of other orders do.
extension ShareExchange {
    /// Shares a MedicationDispense with its prescriber at another member, unless that was done.
    package func share(dispense record: Identifier, with person: Identifier, at member: Identifier)
        async throws
    {
        var terms = Orders.terms(of: record)
        terms.provision.person = person.bytes.field
        try await bases.open(terms, as: .order, to: member, since: "\(record)/dispense")
    }

    /// Ends those shares, which destroys the other members' copies.
    package func endShares(ofDispenses records: Set<Identifier>) async throws {
        var open: [Digest] = []
        try access.state.bases(of: access.member) { id, basis in
            guard basis.opened.kind == AccessRule.Kind.order.rawValue,
                !basis.isOver(atMs: access.clock()),
                let terms = try access.records.vault.keystore.shareTerms(basis.opened.terms),
                Identifier(terms.patient).map(records.contains) == true
            else { return }
            open.append(id)
        }
        for id in open { try await eraser.end(id, because: "patient-erased") }
    }
}

extension ShareSender {
    /// A reference of such a dispense to another member's record, by its id on the ledger.
    func foreignTarget(_ text: String, in stored: StoredVersion) throws -> String? {
        guard stored.sidecar.type == "MedicationDispense",
            case .relative(_, let id, nil) = ReferenceTarget(text),
            let record = Identifier(hex: id),
            let entry = try state.record(record), Identifier(entry.custodian) != identity.member
        else { return nil }
        return text
    }
}

import CairnKit

/// A restore loses the terms of later objections: the patient, and whom she excluded. This member
/// can still unseal the signer. So an objection that a patient or guardian signed about its staff
/// applies to all of them, in each of the signer's charts, until it is ended.
extension Consents {
    /// The patients whom a basis without terms may concern, if it is such an objection.
    private func subjects(closedBy basis: WireBasisState) throws -> [Identifier] {
        guard basis.opened.kind == AccessRule.Kind.objection.rawValue,
            Identifier(basis.opened.grantee) == member, let signer = Identifier(basis.opener)
        else { return [] }
        switch Capacity(rawValue: basis.opened.capacity) {
        case .patient:
            return try records.resources("Patient", ofPerson: signer).compactMap {
                try records.index.subject(of: $0.record)
            }
        case .guardian:
            return Array(
                try records.index.wards(of: signer, atMs: Int64(clamping: basis.sinceMs)).keys)
        default: return []
        }
    }

    /// Puts the widest rule into force that a lost objection can have been.
    func close(for id: Digest, _ basis: WireBasisState) throws {
        guard let rule = AccessRule(id, basis.opened, WireShareTerms()) else { return }
        for subject in try subjects(closedBy: basis) {
            try rules.put([rule], from: id, about: subject)
        }
    }

    /// The lost objections that close a Patient's chart, as they apply.
    func lost(about patient: VersionRow) throws -> [Known] {
        guard let subject = try records.index.subject(of: patient.record) else { return [] }
        return try shares.lost.compactMap { id in
            guard let basis = try records.state.basis(id), !basis.isOver(atMs: clock()),
                try subjects(closedBy: basis).contains(subject)
            else { return nil }
            var terms = WireShareTerms()
            terms.provision.purposes = basis.opened.purposes
            terms.provision.operations = basis.opened.operations
            let draft = try ConsentDraft(basis, terms) { _ in nil }
            return Known(id: id, draft: draft, reference: patient.reference, basis: basis)
        }
    }
}

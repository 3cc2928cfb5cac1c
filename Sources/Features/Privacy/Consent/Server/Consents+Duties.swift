package import CairnKit

/// What laws demand, such as to report an infection: a privacy officer opens it with its statute,
/// and it stands above what the patient says.
extension Consents {
    /// One that is in force, or will be.
    package struct Duty: Sendable {
        package let id: Digest
        /// The patient, as this member names them.
        package let reference: String
        package let basis: WireBasisState
        /// The statute as the officer named it.
        package let statute: String
    }

    /// What the ledger shows of a statute that no member's policy lists.
    static let unlistedStatute = "other"
    /// Tells a statute in the terms from the ground of a disclosure.
    private static let statutePrefix = "statute/"

    /// Keeps the terms of a duty; gives what is to be stamped.
    ///
    /// - Parameters:
    ///   - statute: a code. It is typed with a patient in mind, so it stays in the terms. The
    ///     ledger shows it only if a member's policy, which is public, lists it already.
    ///   - person: a privacy officer, who will stamp it.
    package func prepareDuty(
        _ draft: ConsentDraft, statute: String, of subject: String, by person: Identifier
    ) throws -> Prepared {
        guard Name.isValid(statute) else {
            throw NodeError(
                .badRequest, "a legal duty requires a valid statute code",
                hint: "use lower-case letters, digits and hyphens")
        }
        guard !draft.forbids else {
            throw NodeError(.unprocessable, "a legal duty can only permit access, not deny it")
        }
        let isListed = try records.state.members().contains { member in
            try records.state.accessPolicy(of: member).dutyDelays.contains { $0.statute == statute }
        }
        let officer = ConsentGrantor(capacity: .officer, legal: Self.statutePrefix + statute)
        return try prepare(
            draft, of: subject, by: person, officer,
            statute: isListed ? statute : Self.unlistedStatute)
    }

    /// Those of this member, the oldest first.
    package func duties() throws -> [Duty] {
        try dutyIDs.compactMap { id in
            guard let basis = try records.state.basis(id), !basis.isOver(atMs: clock()),
                let terms = try keystore.shareTerms(basis.opened.terms),
                let reference = try Identifier(terms.patient).flatMap({
                    try records.index.current(record: $0)
                })?.reference
            else { return nil }
            let named = terms.legal.dropFirst(Self.statutePrefix.count)
            let statute = named.isEmpty ? basis.opened.statute : String(named)
            return Duty(id: id, reference: reference, basis: basis, statute: statute)
        }.sorted { $0.basis.sinceMs < $1.basis.sinceMs }
    }
}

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
    }

    /// Keeps the terms of a duty; gives what is to be stamped.
    ///
    /// - Parameters:
    ///   - statute: a code that stands on the ledger.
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
        return try prepare(
            draft, of: subject, by: person, ConsentGrantor(capacity: .officer), statute: statute)
    }

    /// Those of this member, the oldest first.
    package func duties() throws -> [Duty] {
        try dutyIDs.compactMap { id in
            guard let basis = try records.state.basis(id), !basis.isOver(atMs: clock()),
                let patient = try keystore.shareTerms(basis.opened.terms)?.patient,
                let reference = try Identifier(patient).flatMap({
                    try records.index.current(record: $0)
                })?.reference
            else { return nil }
            return Duty(id: id, reference: reference, basis: basis)
        }.sorted { $0.basis.sinceMs < $1.basis.sinceMs }
    }
}

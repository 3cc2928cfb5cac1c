package import CairnKit
import FoundationEssentials

/// What a share is about, before the ledger knows of it.
extension ShareSender {
    /// What somebody stamps to share records: nothing in it says whose they are.
    package struct Prepared: Sendable {
        /// Of the terms, and so of this share alone: two of one patient have none in common.
        package let handles: [Identifier]
        package let terms: Digest
        /// The patient, as this member names them.
        package let reference: String
        /// How many records there are now.
        package let count: Int
    }

    /// Keeps the terms under which records will be shared: all that is said of a patient, later
    /// records too, or some of it.
    ///
    /// - Parameters:
    ///   - subject: the patient's FHIR id, or the id of their record.
    ///   - names: `Type/id` or ids of records; none for all.
    ///   - requester: limits the share to this person, and to those who treat the patient there.
    ///   - included: the locators of versions that go although they are not known to be ordinary.
    /// - Throws: `NodeError`: `notFound`; `forbidden` for what another member keeps;
    ///   `unprocessable` for another patient's record.
    package func prepare(
        subject: String, records names: [String], for requester: Identifier? = nil,
        including included: Set<Identifier> = []
    ) throws -> Prepared {
        let scope = try SharedScope(of: subject, records: names, in: records)
        try table.sweep(vault.keystore)
        var terms = scope.terms
        if let requester { terms.provision.person = requester.bytes.field }
        do {
            let grant = try vault.keystore.makeGrant()
            let handle =
                scope.rows.isEmpty
                ? try vault.keystore.compartment(patient: scope.name, sensitivityClass: 0).handle
                : grant
            var kept = WireKeptTerms()
            kept.terms = Wire.encode(terms).field
            kept.madeMs = clock()
            kept.included = included.sorted().map(\.bytes.field)
            kept.handle = handle.bytes.field
            try vault.keystore.keep(kept, under: grant)
            return Prepared(
                handles: [grant], terms: Domain.shareTerms.digest([UInt8](kept.terms)),
                reference: scope.patient.reference,
                count: scope.rows.isEmpty
                    ? try records.index.count(ofSubject: scope.name) : terms.records.count)
        } catch {
            throw VaultProblem.error(error)
        }
    }

    /// Whom a share of this member is about, as long as it is in force.
    package func reference(of share: WireShareState) throws -> String? {
        guard let digest = Digest(share.terms),
            let kept = try vault.keystore.terms(digest)?.terms
        else { return nil }
        let terms = try vault.keystore.shareTerms(share.terms)
        let patient = Identifier(kept.patient) ?? terms.flatMap { Identifier($0.patient) }
        return try patient.flatMap { try records.index.current(record: $0) }?
            .reference
    }
}

extension Keystore {
    /// The terms that are kept of a share that this member gives, and the grant that they are
    /// under; `nil` also where they are of something else. The ledger lets a share, and an
    /// emergency, name any terms, also those of what a patient said.
    func terms(of share: WireShareState) throws -> (terms: WireKeptTerms, grant: Identifier)? {
        guard let digest = Digest(share.terms), let found = try terms(digest) else { return nil }
        guard share.isByEmergency else {
            return share.handles.contains(found.grant.bytes.field) ? found : nil
        }
        // Those of an emergency name who broke the glass.
        let speaker = try shareTerms(share.terms)?.speaker
        return speaker == share.opener ? found : nil
    }
}

package import CairnKit
import FoundationEssentials

/// The consent by which patients read one member's records in their account at another, their
/// *home member*. It names their person there and nobody else.
///
/// Its FHIR `policy` holds a token from the home member. Only that member can make the token, so
/// nobody can attach records to a stranger's account, and a consent for a relative is not taken
/// for one.
package enum PortalConsent {
    private static let prefix = #"{"policy":[{"uri":"urn:cairn:portal:"#
    private static let suffix = #""}]}"#

    /// - Parameter subject: the patient at the home member, as `Sidecar.patient` has them. It is
    ///   random, and not on the ledger.
    package static func token(subject: Identifier, person: Identifier) -> Digest {
        Digest.sha256(Array("cairn portal consent".utf8) + subject.bytes + person.bytes)
    }

    /// All records of all classes, at the patient's request, for one person of the home member.
    package static func draft(home: Identifier, person: Identifier, token: Digest) -> ConsentDraft {
        var draft = ConsentDraft()
        draft.grantee = home
        draft.provision = provision(person)
        draft.stated = "\(prefix)\(token)\(suffix)"
        return draft
    }

    private static func provision(_ person: Identifier) -> WireTermsProvision {
        var provision = WireTermsProvision()
        provision.person = person.bytes.field
        provision.purposes = Choice([PurposeOfUse.patrqt]).codes
        provision.operations = Choice([AccessOperation.read, .export]).codes
        provision.sensitivity = Choice<Sensitivity>.all.codes
        return provision
    }

    static func token(in stated: String, _ provision: WireTermsProvision) -> Digest? {
        guard stated.hasPrefix(prefix), stated.hasSuffix(suffix),
            let person = Identifier(provision.person), provision == self.provision(person)
        else { return nil }
        return Digest(hex: String(stated.dropFirst(prefix.count).dropLast(suffix.count)))
    }
}

extension WireShareTerms {
    /// The token of a `PortalConsent`; `nil` for all other terms.
    package var portalToken: Digest? { PortalConsent.token(in: stated, provision) }

    /// Whether they are another member's `PortalConsent` for this local patient, who thereby
    /// confirms that its Patient (`patient`) is the same person.
    ///
    /// - Parameter subject: as `Sidecar.patient` has them.
    package func connects(_ subject: Identifier) -> Bool {
        guard let token = portalToken, let person = Identifier(provision.person) else {
            return false
        }
        return PortalConsent.token(subject: subject, person: person) == token
    }
}

extension ConsentDraft {
    /// The token of a `PortalConsent`; `nil` for any other rule.
    package var portalToken: Digest? { PortalConsent.token(in: stated, provision) }
}

extension Consents {
    /// Who may sign, as terms name them. The grantee gets the terms, so a patient's or guardian's
    /// id is sealed, except in a connection: her home member prepares commands in that name.
    func speakerField(_ person: Identifier, _ speaker: ConsentGrantor, _ draft: ConsentDraft) throws
        -> Data
    {
        guard [.patient, .guardian].contains(speaker.capacity), draft.portalToken == nil,
            let seal = records.state.signerSeal
        else { return person.bytes.field }
        return try seal.seal(person: person)
    }

    /// Prepares a `PortalConsent` for a patient or any of their guardians, also one who only reads.
    ///
    /// - Returns: `nil` if it is in force already.
    package func prepareConnection(
        _ draft: ConsentDraft, of patient: VersionRow, by person: Identifier
    ) async throws -> Prepared? {
        for id in given(about: patient.record) {
            guard let basis = try records.state.basis(id), !basis.isOver(atMs: clock()),
                Identifier(basis.opener) == person
            else { continue }
            if try keystore.shareTerms(basis.opened.terms)?.stated == draft.stated { return nil }
        }
        guard let subject = try records.index.subject(of: patient.record),
            try await records.authority.speaker(person, for: subject) == nil,
            let reader = try records.authority.guardian(person, for: subject, toConnect: true)
        else { return try await prepare(draft, of: patient.fhirID, by: person) }
        return try prepare(draft, of: patient.fhirID, by: person, reader)
    }
}

extension AccessControl {
    /// The local patient, as `Sidecar.patient` has them, whom another member's `PortalConsent`
    /// connects with its Patient (`terms.patient`); `nil` for all other terms.
    package func portalSubject(of terms: WireShareTerms) throws -> Identifier? {
        guard terms.portalToken != nil, let person = Identifier(terms.provision.person)
        else { return nil }
        let own = try records.patients(ofPerson: person).compactMap {
            try records.index.subject(of: $0.record)
        }
        let wards = try records.index.wards(of: person, atMs: Int64(clamping: clock())).keys
        return (own + wards).first(where: terms.connects)
    }
}

extension ShareTable {
    /// What a patient forbids this member under the shares behind some rules.
    ///
    /// That is told as forbidden to everyone. It spares whoever reads at the patient's request by a
    /// consent to which the custodian applies no objection, as with a `PortalConsent`.
    func objections(beside permits: [AccessRule], atMs now: UInt64) -> [AccessRule] {
        var objections = forbidden(under: permits.map(\.source))
        guard !objections.isEmpty else { return [] }
        let spared = permits.filter {
            $0.kind == .consent && $0.provision.purposes == Choice([.patrqt])
                && $0.isInForce(atMs: now) && forbidden(under: [$0.source]).isEmpty
        }
        for place in objections.indices { objections[place].exceptions += spared.map(\.provision) }
        return objections
    }
}

import CairnKit
import Consent

/// What others say in somebody's name about who may see the records.
extension AccessControl {
    /// Others wrote down a consent or an objection of a patient; `nil` where it is over, or this
    /// person's own word.
    func notice(
        consent id: Digest, to person: Identifier
    ) throws -> (notice: Notice, subject: Identifier)? {
        guard let basis = try state.basis(id), basis.opened.isPatientsWord,
            !basis.isOver(atMs: clock()),
            Identifier(basis.custodian) == member, Identifier(basis.opener) != person,
            let terms = try records.vault.keystore.shareTerms(basis.opened.terms),
            let patient = Identifier(terms.patient),
            let subject = try records.index.subject(of: patient)
        else { return nil }
        return (Notice(kind: .consent, atMs: basis.sinceMs, about: "\(id)"), subject)
    }

    /// Others ended what a person had said.
    func notice(endOfConsent id: Digest, to person: Identifier) throws -> Notice? {
        guard let basis = try state.basis(id), Identifier(basis.opener) == person,
            basis.isEndedByOthers
        else { return nil }
        return Notice(kind: .consent, atMs: basis.endedMs, about: "\(id)")
    }

    /// Both, as far as it counts now.
    func consentNotices(for request: AccessRequest) throws -> [Notice] {
        let person = request.caller.person
        let patients = try request.own.flatMap {
            try records.index.records(ofSubject: $0, type: "Patient")
        }.map(\.record)
        // What is given to another member is told as a share.
        let given = try patients.flatMap { consents.given(about: $0) }
            .filter { try state.share($0) == nil }
            .compactMap { try notice(consent: $0, to: person) }
        let ended = try consents.ended(of: person)
            .compactMap { try notice(endOfConsent: $0, to: person) }
        return try given.filter {
            try !tellsTooMuch(.consent, $0.notice.about, of: $0.subject, to: request)
        }.map(\.notice) + ended
    }
}

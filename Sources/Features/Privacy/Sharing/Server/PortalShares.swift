import CairnKit
import Consent
import Erasure

// The ledger lets no node end a patient's `PortalConsent`. So each of the two members suspends it
// while its own records do not say that the signer is that patient or their guardian.

extension ShareSender {
    /// Whether a share must be withheld: it is suspended, was signed with a stolen key or under a
    /// guardianship that has run out, is for a result that was unlinked from its order, or is a
    /// `PortalConsent` whose signer no longer acts for its patient.
    func isDisowned(_ given: Given) throws -> Bool {
        if access.suspendedShares.contains(given.id) { return true }
        if try rules.isVoid(given.id) || isUnlinkedResult(given) { return true }
        if given.terms.haveExpired(atMs: clock()) { return true }
        guard given.terms.portalToken != nil else { return false }
        guard let person = Identifier(given.terms.speaker), let subject = try subject(of: given)
        else { return true }
        return try !records.patients(ofPerson: person).contains { $0.record == given.patient }
            && records.authority.guardian(person, for: subject, toConnect: true) == nil
    }
}

extension ShareExchange {
    /// Withholds each `PortalConsent` that has no account here any more, and destroys the copies of
    /// those that either member withholds. They come again if it resumes.
    func suspendPortalShares() async throws {
        let keystore = eraser.vault.keystore
        let now = sender.clock()
        let purpose = PurposeOfUse.patrqt.rawValue
        for (id, share) in table.had(where: { $0.purpose == purpose && !$0.isOver(atMs: now) }) {
            guard let terms = try keystore.shareTerms(share.terms), terms.portalToken != nil
            else { continue }
            let isOrphaned = try access.portalSubject(of: terms) == nil
            guard isOrphaned || table.isWithheld(id) else { continue }
            let turn = await receiver.turns.take(Eraser.copies)
            defer { turn.end() }
            var progress = try keystore.kept(id)?.progress ?? WireShareProgress()
            if isOrphaned { progress.withheld = true }
            try table.follow(id, progress, keystore)
            guard progress.withheld else { continue }
            let records = Set(try keystore.copies(of: id).map(\.record))
            guard !records.isEmpty else { continue }
            try keystore.beginAgain(id)
            receiver.arriving.expectAgain(id)
            try await eraser.withdraw(records, of: id, from: share.custodian)
        }
    }
}

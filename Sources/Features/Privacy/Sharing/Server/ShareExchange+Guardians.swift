import CairnKit
import Consent
import Erasure

extension ShareExchange {
    /// Ends what guardians said who are none any more, will be for a shorter time, or may not say
    /// as much any more. What fails keeps nothing else back, and is tried again.
    func endGuardianships() async throws {
        access.consents.noteExpiredGuardianships()
        var problem: (any Error)?
        for (subject, change) in sender.changes.guarded {
            do {
                try await endGuardianships(of: subject)
                sender.changes.settle(subject, change)
            } catch { problem = problem ?? error }
        }
        if let problem { throw problem }
    }

    private func endGuardianships(of subject: Identifier) async throws {
        // One that was deleted, too: what was said of them holds for other records.
        for patient in try sender.records.index.records(ofSubject: subject, type: "Patient") {
            for id in access.consents.given(about: patient.record) {
                guard try isByFormerGuardian(id, of: subject) else { continue }
                try await eraser.end(id, because: "guardianship-over")
            }
        }
    }

    private func isByFormerGuardian(_ id: Digest, of subject: Identifier) throws -> Bool {
        guard let basis = try sender.state.basis(id), !basis.isOver(atMs: sender.clock()),
            basis.opened.capacity == Capacity.guardian.rawValue,
            let person = Identifier(basis.opener)
        else { return false }
        let terms = try access.consents.keystore.shareTerms(basis.opened.terms)
        if terms?.haveExpired(atMs: sender.engine.certainMs(sender.clock())) == true { return true }
        // A role is also revoked to suspend an account, which must not lift an objection.
        if basis.opened.kind == AccessRule.Kind.consent.rawValue {
            let roles = try sender.state.person(person).map(sender.state.roles(of:)) ?? []
            guard roles.contains(.guardian) else { return true }
        }
        let speaker = try sender.records.authority.guardian(
            person, for: subject, toConnect: terms?.portalToken != nil)
        let endMs = terms?.endMs(of: basis.opened) ?? basis.opened.untilMs
        guard let speaker, speaker.untilMs >= endMs else { return true }
        guard let terms else { return false }
        // What it names may be erased by now, or more sensitive. Of that it says nothing, and the
        // rest holds.
        let untouched = Choice<Sensitivity>(codes: terms.untouched) ?? Choice<Sensitivity>.none
        guard !speaker.except.isPermitted(by: untouched) else { return false }
        return try access.touches(speaker.except, basis.opened, terms)
    }
}

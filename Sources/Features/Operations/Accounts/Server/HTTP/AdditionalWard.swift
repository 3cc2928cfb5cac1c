import CairnKit
import Governance

/// Adds a chart to an existing account. There is no new key, so a colleague confirms without a
/// signature.
extension AccountHandler {
    /// The account that the form names, if any. The name guards against pasting the wrong number.
    func existingGuardian(_ values: FormValues, for chart: PatientChart) async throws -> Identifier?
    {
        guard let text = values["account"] else { return nil }
        guard let id = Identifier(hex: text),
            try node.people.person(id)?.knownRoles.contains(.guardian) == true,
            let name = try await guardianship(of: id).0?["name"]?.humanName,
            name.lowercased() == values["name"]?.lowercased()
        else {
            throw FormError(
                "account", localized("No guardian has this account number and this name."))
        }
        guard try await !guardians(of: chart).contains(where: { $0.0 == id }) else {
            throw FormError(
                "account", localized("They are a guardian here already. End that access first."))
        }
        return id
    }

    /// The patient's account that the form names, if any. An account that already has a chart
    /// belongs to somebody else, and is refused.
    func existingPatient(_ values: FormValues) throws -> Identifier? {
        guard let text = values["account"] else { return nil }
        guard let person = try Identifier(hex: text).flatMap(node.people.person),
            person.member == node.identity.member,
            person.knownRoles.contains(.patient),
            try records.resources("Patient", ofPerson: person.id).isEmpty
        else {
            throw FormError(
                "account", localized("This is not a patient's account without a chart."))
        }
        return person.id
    }

    func firstSigned(_ draft: Invitation) throws -> Invitation {
        guard draft.usesAccount else { return draft }
        var invitation = draft
        invitation.progress = .answered
        invitation.signers = [try caller.person]
        invitation.isByClinician = holds([.practitioner, .nurse])
        return invitation
    }

    /// Links the chart to the account, once the invitation has its signers.
    func open(_ chart: PatientChart, to invitation: Invitation) async throws {
        try requireInvitable(chart, as: invitation.purpose)
        _ = try await AccountLink.$isWitnessed.withValue(true) {
            try await save([chart.linking(invitation)], FormValues([:]))
        }
    }

    /// Whether the caller, alone or with the first signer, has the roles to enrol a new guardian.
    func mayConfirmWard(_ invitation: Invitation) -> Bool {
        if holds([.administrator]) { return holds([.practitioner, .nurse]) }
        guard let first = invitation.signers.first, first != call.caller?.person else {
            return false
        }
        return invitation.isByClinician == true || holds([.practitioner, .nurse])
    }

    func confirmWard(_ account: Account) async throws -> Response {
        try await store.update("\(account.id)") { stored in
            guard var invitation = stored, invitation.state(atMs: clock()) == .answered,
                let chart = account.chart, mayConfirmWard(invitation)
            else {
                throw NodeError(
                    .conflict, translatable("this does not wait for your confirmation"),
                    hint: translatable("reload the page"))
            }
            try await open(chart, to: invitation)
            invitation.activate(by: try caller.person)
            return invitation
        }
        try await notify(account.chart?.json, .given, account: account.id)
        return .saved(next: account.path)
    }
}

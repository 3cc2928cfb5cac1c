import CairnKit
import Governance

/// Whether staff can restore somebody's access, and what works on the same day if they cannot.
extension AccountHandler {
    static let tooFewSigners = translatable(
        "this takes two members of staff who have been here for three days")

    /// Whether the ledger counts somebody's signature for a restoration proposed at that time.
    func isSenior(_ signer: Identifier, for person: Identifier, atMs: UInt64) throws -> Bool {
        try Seniority.countsFromMs(signer, for: person, records.state.overlay) <= atMs
    }

    /// Refuses to start a restoration that no two members of staff could sign.
    func requireSigners(for account: Account) throws {
        let signers = try node.people.staff(and: []).filter {
            try $0.member == node.identity.member && $0.id != account.id && !$0.keys.isEmpty
                && isSenior($0.id, for: account.id, atMs: clock())
        }
        func count(_ roles: Set<Role>) -> Int {
            signers.count { !$0.knownRoles.isDisjoint(with: roles) }
        }
        let isPossible =
            account.chart == nil
            ? count([.administrator]) > 0 && count(AccountsFeature.staff) > 1
            : count([.practitioner, .nurse]) > 0 && count(AccountsFeature.inviters) > 1
        guard !isPossible else { return }
        let isAlone = account.chart == nil && count([.administrator]) == 0
        let needsSecond = translatable(
            "restoring an administrator takes another one and a colleague")
        throw refusal(
            isAlone && account.id == call.caller?.person ? needsSecond : Self.tooFewSigners, account
        )
    }

    /// The trustees of a patient or guardian stay, even if that person is also on the staff.
    func requireRemovablePlan(of person: PeopleDirectory.Person, _ account: Account) throws {
        guard person.knownRoles.isDisjoint(with: [.patient, .guardian]),
            person.id != call.caller?.person
        else {
            throw refusal(
                translatable("this person has chosen trustees, whom staff cannot override"), account
            )
        }
    }

    /// Prepares a member of staff who has trustees for restoration. Only `leave` lets an
    /// administrator remove a recovery plan, so the roles and attributes are granted again.
    func removePlan(of person: PeopleDirectory.Person, _ account: Account) async throws -> Response
    {
        let attributes = person.attributes(by: person.member).map { text in
            let name = String(text.prefix { $0 != "=" })
            return PeopleCommand.grantAttribute(
                person: person.id, name: name, value: String(text.dropFirst(name.count + 1)))
        }
        let roles = person.roles.map { PeopleCommand.grantRole(person: person.id, role: $0) }
        let changes = [.leave(person: person.id, reason: "lost-keys")] + roles + attributes
        return try await signaturePage(
            SignatureRequest(
                title: localized("Restore access"),
                sentence: localized("Remove the trustees and all keys of \(account.name)."),
                detail: localized(
                    """
                    Two members of staff can then restore their access today. You sign each of \
                    their roles and attributes again. Attributes from other members end.
                    """),
                commands: try changes.map(people.command), next: "\(account.path)/invite",
                back: "/people/\(person.id)"))
    }

    private func refusal(_ message: String, _ account: Account) -> NodeError {
        let hint =
            if account.id == call.caller?.person {
                translatable(
                    """
                    log in with cairn link and your wallet file, create a passkey under Your \
                    keys, and run the command shown there
                    """)
            } else if account.chart == nil {
                translatable(
                    "for access today, enrol a new person under People, and suspend this one"
                )
            } else {
                translatable(
                    "for access today, choose End access under Online access, and invite them again"
                )
            }
        return NodeError(.conflict, message, hint: hint)
    }
}

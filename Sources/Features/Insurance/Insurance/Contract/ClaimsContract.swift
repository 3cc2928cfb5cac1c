package import Contracts
package import LedgerCore

/// Policies, claims and payments (docs/guides/insurance.md).
///
/// Amounts stay off the ledger. A payable decision commits to its amount, and the one payment that
/// it allows must name that commitment. A service token is held by one claim at a time. Once
/// that claim was paid or disputed, only its reversal frees the token.
package enum ClaimsContract: LedgerContract {
    package static let name = Contracts.Name.claims
    package static let admitsNodes = true
    /// Version 2 has the same commands, and lets a claim be reversed or decided again.
    package static let versions: ClosedRange<UInt32> = 1...2

    /// Tokens of one claim: three for each of its lines.
    package static let servicesMax = 4_096
    /// Case files and claims in one erasure, well within the size of an intent.
    package static let erasedMax = 1_024

    package static let stateKinds = [
        StateEntryKind("insurance", prefix: StateKey.insurancePrefix, idBytes: Identifier.size) {
            (entry: WireInsuranceEntry, _) in
            entry.isPolicy
                ? "policy, \(entry.isSigned ? "signed by both parties" : "awaits a signature")"
                : "claim, \(entry.status), payment: \(entry.payment)"
        }
    ]

    /// Whether an insurer's node may erase the file of an earlier claim, once, after rewriting it.
    ///
    /// This is allowed from version 4 of the records contract, which lets nodes erase, so earlier
    /// blocks replay unchanged.
    package static func supersedesFiles(_ state: StateOverlay) throws -> Bool {
        try NodeRecords.areActive(state)
    }

    /// Whether version 2 is active. Its rules then hold for commands of all versions.
    package static func reverses(_ state: StateOverlay) throws -> Bool {
        try ContractVersions.isActive(name.rawValue, 2, state)
    }

    package static func requiredRole(for command: [UInt8]) -> String? {
        "this requires the patient or guardian role"
    }

    package static func patientRoles(
        for command: [UInt8], at member: Identifier, _ state: StateOverlay
    ) -> [Role] {
        guard case .accept = WireInsuranceCommand(command: command)?.command else { return [] }
        return [.patient, .guardian]
    }

    package static func apply(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        let command: WireInsuranceCommand = try Contracts.command(transaction.intent.command)
        try apply(command, transaction.id, authority, context, &state)
    }

    static func apply(
        _ command: WireInsuranceCommand, _ transaction: Digest, _ authority: Authority,
        _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        guard let step = command.command else { throw Refusal(.malformed) }
        // The patient signs in person. In all other steps a member is the party, and its node
        // signs.
        let isAcceptance = if case .accept = step { true } else { false }
        guard isAcceptance == (authority.author != authority.node) else {
            throw Refusal(.policyNotMet)
        }
        if case .erase(let erasure) = step {
            let supersedes =
                try Identifier(command.person) == authority.node && supersedesFiles(state)
            return try CaseErasure.apply(
                erasure, supersedes: supersedes, transaction, authority, context, &state)
        }
        guard let id = Identifier(command.id),
            let person = isAcceptance ? authority.author : Identifier(command.person)
        else { throw Refusal(.malformed) }
        var change = CaseChange(id: id, authority: authority, person: person)
        switch step {
        case .request(let request): try change.request(request, context, state)
        case .submit(let submission): try change.submit(submission, context, &state)
        default:
            guard let entry = try state.insurance(id) else { throw Refusal(.unknownCase) }
            change.entry = entry
            try entry.isPolicy
                ? change.applyToPolicy(step, context, state) : change.applyToClaim(step, &state)
        }
        change.save(&state)
    }
}

package import LedgerCore

/// The rules for commands that a node submits in the place of a patient or guardian, from
/// `members` 7 (docs/design/ledger-metadata.md).
///
/// Her member's node checks her key and role, and the ledger takes its word for them. That gives
/// the member no new power, since it enrols its own patients.
package enum SealedSigners {
    /// Whether the ledger takes such commands.
    package static func areActive(_ state: StateOverlay) throws -> Bool {
        try ContractVersions.table(state).contracts.contains {
            $0.name == Contracts.Name.members.rawValue && $0.newest >= MemberKind.membersVersion
        } && Deferrals.areActive(state)
    }

    /// Whether a node must seal a transaction's signer before it submits it.
    ///
    /// - Throws: the `Refusal` that the ledger would give for her key or role. The transaction is
    ///   then not submitted, because a refused one stays in the chain too.
    package static func isNeeded(
        for verified: VerifiedTransaction, at node: Identifier, _ state: StateOverlay
    ) throws -> Bool {
        let transaction = verified.transaction
        let intent = transaction.intent
        let name = Contracts.Name(rawValue: intent.contract)
        guard let contract = state.contracts[name],
            let author = try Authority.signer(intent.author, state), try areActive(state)
        else { return false }
        let roles = try contract.patientRoles(for: intent.command, at: author.member, state)
        guard !roles.isEmpty, try contract.signsAsPatient(author, intent.command, state) else {
            return false
        }
        let holdsRole = roles.contains { author.roles.contains($0.rawValue) }
        let isStaff = !author.roles.isEmpty && !StaffSignatures.arePatientRoles(author.roles)
        // Staff can be patients too. With a second signer, they act as staff.
        guard !isStaff || holdsRole && transaction.stamps.count == 1 else { return false }
        let authority = try Authority(transaction, submittedBy: node, contract: name, state: state)
        guard authority.keysFromMs <= intent.notBeforeMs else { throw Refusal(.keyNotYet) }
        guard holdsRole else { throw Refusal(.policyNotMet) }
        return true
    }

    /// The id of the accepted transaction that stands for a signed intent, if there is one.
    package static func transaction(for intent: Digest, _ state: StateOverlay) throws -> Digest? {
        try state.value(key(intent)).flatMap { Digest($0) }
    }

    /// Lets each signed intent act once, whichever node submits it and however late.
    static func admit(_ transaction: UnverifiedTransaction, _ state: inout StateOverlay) throws {
        let key = key(transaction.signedID)
        guard try state.value(key) == nil else { throw Refusal(.duplicate) }
        guard let id = transaction.attachment.sealedSigner?.intent else { return }
        // Nobody else can check this id, so it must not take the place of an existing entry.
        for taken in [StateKey.basis(id), .share(id), .erasure(id)]
        where try state.value(taken) != nil {
            throw Refusal(.duplicate)
        }
        state.set(key, encoded: transaction.id.bytes)
    }

    private static func key(_ intent: Digest) -> StateKey {
        StateKey(contract: .basis, Array("sealed".utf8) + intent.bytes)
    }
}

extension Basis {
    package static func patientRoles(
        for command: [UInt8], at member: Identifier, _ state: StateOverlay
    ) throws -> [Role] {
        switch WireBasisCommand(command: command)?.command {
        case .open(let basis) where basis.capacity == Capacity.patient.rawValue: return [.patient]
        case .open(let basis) where basis.capacity == Capacity.guardian.rawValue: return [.guardian]
        case .end(let end):
            guard let id = Digest(end.basis),
                let basis = try state.value(.basis(id), as: WireBasisState.self),
                Identifier(basis.custodian) == member,
                Capacity.patient.kinds.map(\.rawValue).contains(basis.opened.kind)
            else { return [] }
            return [.patient, .guardian]
        default: return []
        }
    }
}

extension Erasure {
    package static func patientRoles(
        for command: [UInt8], at member: Identifier, _ state: StateOverlay
    ) throws -> [Role] {
        switch WireErasureCommand(command: command)?.command {
        case .request(let request) where request.reason.isEmpty: return [.patient, .guardian]
        case .appeal(let appeal):
            let entry = try Digest(appeal.erasure).flatMap {
                try state.value(.erasure($0), as: WireErasureState.self)
            }
            return entry?.asker.count == SealedSigner.personBytes ? [.patient, .guardian] : []
        default: return []
        }
    }
}

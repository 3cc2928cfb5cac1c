package import Contracts
package import LedgerCore

/// Patients and guardians ask and answer without being named on the ledger. It cannot tell them
/// apart, so the holder's node counts their answers again before anything leaves.
extension ReleaseContract {
    fileprivate static let patients = [Role.patient, .guardian]

    package static func patientRoles(
        for command: [UInt8], at member: Identifier, _ state: StateOverlay
    ) -> [Role] {
        switch WireReleaseCommand(command: command)?.command {
        case .ask, .answer: patients
        case .give, .policy, nil: []
        }
    }

    /// Staff ask as staff. Whoever is named in the request, or whom the policy would also ask
    /// without these roles, answers by name.
    package static func signsAsPatient(
        _ author: SignaturePolicy.Signer, _ command: [UInt8], _ state: StateOverlay
    ) throws -> Bool {
        guard case .answer(let answer) = WireReleaseCommand(command: command)?.command,
            let id = Digest(answer.release),
            let entry = try state.value(.release(id), as: WireReleaseState.self)
        else { return StaffSignatures.arePatientRoles(author.roles) }
        let otherwise = SignaturePolicy.Signer(
            person: author.person, member: author.member,
            roles: author.roles.filter { !patients.map(\.rawValue).contains($0) },
            attributes: author.attributes)
        return try Identifier(entry.person) != author.person && !entry.asks(otherwise)
    }
}

extension WireReleaseState {
    /// Whether a signer made this request. If both are sealed, their node has checked that.
    func mayBeAsked(by authority: Authority) -> Bool {
        guard authority.isSealed else { return Identifier(person) == authority.author }
        return person.count == SealedSigner.personBytes && Identifier(member) == authority.member
    }

    mutating func addStamp(
        _ key: Digest, of authority: Authority, untilMs: UInt64, refusal: String?
    ) {
        stamps.add(key, of: authority.author, untilMs: untilMs, refusal: refusal)
        for place in stamps.indices where Identifier(stamps[place].person) == authority.author {
            stamps[place].person = authority.signerBytes.field
        }
    }

    /// A one-off signer for each sealed approval.
    func sealedApprovers(at holder: Identifier) -> [SignaturePolicy.Signer] {
        stamps.filter { $0.person.count == SealedSigner.personBytes && $0.refusal.isEmpty }
            .compactMap { stamp in
                Identifier(stamp.key.prefix(Identifier.size)).map {
                    SignaturePolicy.Signer(
                        person: $0, member: holder, roles: ReleaseContract.patients.map(\.rawValue),
                        untilMs: stamp.untilMs)
                }
            }
    }
}

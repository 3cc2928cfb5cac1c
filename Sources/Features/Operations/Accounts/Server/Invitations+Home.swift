import CairnKit
import PatientIdentity
import Portal

/// Invitations that a patient or guardian accepts in their account at another member. Staff then
/// enter the code and sign as they do for a passkey.
extension Invitations: MemberCallHandler {
    /// More than any name has. The text is another member's.
    private static let nameLengthMax = 200

    /// An invitation's `homeKey`, from which nobody can make an `Acceptance`.
    static func key(_ invitation: Digest) -> String { "\(Digest.sha256(invitation.bytes))" }

    /// Whether one name has all the words of the other.
    static func areAlike(_ one: String, _ other: String) -> Bool {
        let words = [one, other].map { Set(IndexText.fold($0).split { !$0.isLetter }) }
        return words[0].isSubset(of: words[1]) || words[1].isSubset(of: words[0])
    }

    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        guard call.name == Acceptance.name else { return nil }
        let acceptance: Acceptance = try call.question()
        try acceptance.requireSignature(at: call.member, access)
        let key = Self.key(acceptance.invitation)
        var problem: NodeError?
        var invitation = try await store.all(withKey: key).last?.value
        if let person = invitation?.person, let patient = acceptance.patient {
            invitation = try await store.update("\(person)") { stored in
                guard var invitation = stored, invitation.homeKey == key,
                    invitation.state(atMs: access.clock()) == .sent
                else { return nil }
                problem = try await accept(&invitation, acceptance, for: patient, at: call.member)
                return invitation
            }
        }
        guard let invitation, invitation.homeKey == key else {
            throw NodeError(
                .notFound, translatable("this provider has no invitation with this code"),
                hint: translatable("check the provider and the code"))
        }
        try invitation.requireValid(atMs: access.clock())
        if let problem { throw problem }
        guard
            invitation.progress == .sent
                || invitation.home?.token == acceptance.token
                    && invitation.home?.person == acceptance.person
        else { throw Invitation.usedAlready }
        return InvitationProgress(
            code: invitation.code, isActive: invitation.progress == .activated)
    }

    /// Answers an invitation if both charts are of one patient, or else counts a wrong attempt.
    ///
    /// - Returns: why it was not accepted.
    private func accept(
        _ invitation: inout Invitation, _ acceptance: Acceptance, for patient: Acceptance.Patient,
        at home: Identifier
    ) async throws -> NodeError? {
        guard let record = invitation.patient, let row = try records.index.current(record: record),
            !row.deleted
        else { throw Invitation.refusal(translatable("this invitation was withdrawn")) }
        let likeness = patient.details.likeness(
            to: try await records.open(row, for: .rule).parsed())
        let isForWard =
            try invitation.purpose != .patient
            && !records.resources("Patient", ofPerson: invitation.person).contains {
                $0.record == record
            }
        // Staff judge an adult's spelling. A guardian's twins may differ by little else.
        guard patient.isWard == isForWard, likeness > (isForWard ? .similar : .different),
            invitation.birthDate == nil || invitation.birthDate == patient.birthDate
        else {
            invitation.noteWrongDate()
            return NodeError(
                .unprocessable, translatable("this invitation is for another patient"),
                hint: translatable(
                    "enter it on their Sharing page, or have staff check the name and birth date"
                ))
        }
        if let invited = invitation.guardian?.name, let accepting = patient.guardian,
            !Self.areAlike(invited, accepting)
        {
            invitation.noteWrongDate()
            return NodeError(
                .unprocessable, translatable("this invitation is for another guardian"),
                hint: translatable("have staff check your name at both providers"))
        }
        let key = try await access.services[LinkedAccounts.self].makeKey(
            for: invitation.person, of: record, acceptance)
        invitation.home = Invitation.Home(
            member: home, person: acceptance.person, token: acceptance.token,
            birthDate: String(patient.birthDate.prefix(Self.nameLengthMax)),
            otherName: likeness == .same ? nil : String(patient.name.prefix(Self.nameLengthMax)),
            key: key.bytes)
        invitation.answer()
        return nil
    }
}

package import CairnKit
import FoundationEssentials
package import PatientIdentity

/// A patient or guardian accepts another member's invitation in their account at home. The home
/// member sends this as a member call, so the inviter's console need not be reachable.
package struct Acceptance: Codable, Sendable {
    /// The name of the member call, which is answered with `InvitationProgress`.
    package static let name = "portal.accept"
    /// The hexadecimal digits of an invitation's secret that are its code: 80 bits, few enough to
    /// type from paper.
    private static let codeLength = 20

    /// How the home member's chart describes the patient.
    package struct Patient: Codable, Sendable {
        package let name, birthDate: String
        package let isWard: Bool
        package let details: PatientName
        /// The name of the guardian who accepts for a ward, if the home member has one.
        package let guardian: String?
    }

    /// See `digest(of:at:)`.
    package let invitation: Digest
    /// The patient or guardian at the home member.
    package let person: Identifier
    /// Names the patient at the home member: see `PortalConsent`.
    package let token: Digest
    /// A `WireStamp` on `invitation`.
    let proof: Data
    /// `nil` until the member has shown that it knows the invitation, so that one chosen by mistake
    /// learns no name.
    package internal(set) var patient: Patient?

    /// The code in an invitation's link, in its secret, or as somebody typed it; `nil` if none.
    package static func code(in text: String) -> String? {
        let secret = text.split(separator: "invitation=").last ?? ""
        let digits = secret.lowercased().filter { !$0.isWhitespace && $0 != "-" }
        guard digits.count >= codeLength, digits.allSatisfy(\.isHexDigit) else { return nil }
        return String(digits.prefix(codeLength))
    }

    /// What travels in place of a code. It is of no use at any other member.
    package static func digest(of code: String, at member: Identifier) -> Digest {
        Digest.sha256(Array("cairn/v1/portal-invitation\0".utf8) + member.bytes + Array(code.utf8))
    }

    /// Refuses it unless `person` has signed it, and belongs to the member that sends it.
    package func requireSignature(at home: Identifier, _ access: AccessControl) throws {
        guard
            try access.patient(who: EStamp(proof: proof), of: invitation, at: home)?.person
                == person
        else {
            throw NodeError(
                .forbidden, translatable("this provider does not accept this passkey"),
                hint: translatable("try again"))
        }
    }
}

/// How far an invitation has got that is accepted at home.
package struct InvitationProgress: Codable, Sendable {
    /// What the invited person tells staff; absent until the invitation is accepted.
    let code: String?
    /// Whether staff have signed.
    let isActive: Bool

    package init(code: String?, isActive: Bool) {
        self.code = code
        self.isActive = isActive
    }
}

/// An invitation as its holder hands it to their home member.
struct SignedInvitation: Codable {
    static let route = Route<SignedInvitation, InvitationProgress>(
        .post, "/api/v1/portal/{id}/invitations")

    /// The member that invites.
    let member: Identifier
    /// See `Acceptance.digest(of:at:)`.
    let invitation: Digest
    /// The caller's `WireStamp` on `invitation`, in hex.
    let stamp: String
}

extension PortalHandler {
    /// POST /api/v1/portal/{id}/invitations. Sending it again only reports the progress.
    func accept(_ signed: SignedInvitation) async throws -> InvitationProgress {
        let account = try Account(context)
        let member = try otherMember(signed.member)
        var acceptance = Acceptance(
            invitation: signed.invitation, person: account.person, token: account.token,
            proof: Data(Hex.decode(signed.stamp) ?? []))
        let known: InvitationProgress = try await node.memberCalls.ask(
            member, Acceptance.name, acceptance)
        guard known.code == nil else { return known }
        let json = try await records.open(account.row, for: .delivery, isDecided: true, room: nil)
            .parsed()
        let guardian =
            account.isWard
            ? try await records.introduction("RelatedPerson", of: account.person)?.parsed() : nil
        acceptance.patient = Acceptance.Patient(
            name: json["name"]?.humanName ?? "", birthDate: json["birthDate"]?.string ?? "",
            isWard: account.isWard, details: PatientName(json),
            guardian: guardian?["name"]?.humanName)
        try await node.access.logHandOver(
            of: account.row.record, about: account.subject, to: member, for: .patrqt)
        return try await node.memberCalls.ask(member, Acceptance.name, acceptance)
    }
}

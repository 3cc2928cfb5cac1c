package import CairnKit
import FoundationEssentials

/// Some of one patient's records, which a feature gives to some people at another member.
///
/// It travels as any share does: the hand-over and each read are in the patient's access log,
/// labels go along, and an erasure collects the recipient's receipt. The ledger shows a basis of
/// the kind `order` with the purpose.
package struct Disclosure: Hashable, Sendable {
    /// Why the records may leave.
    package enum Ground: String, Sendable {
        /// A law demands it, or the patient sends them: no label or objection stops them.
        case required
        /// The patient has an agreement with the recipient, such as an insurance policy. An
        /// objection stops any record, and a sensitive one needs a consent.
        case agreement
        /// Each record needs a consent.
        case consent
    }

    /// What keeps a record from a recipient.
    package enum Obstacle: Sendable {
        case objection, needsConsent
        /// Its label would let it go to an insurer, but a part of it is not known to be ordinary.
        case unclassified
    }

    /// Who reads them there.
    package enum Audience: Hashable, Sendable {
        /// A built-in role, or one that the network defines.
        case role(String)
        case person(Identifier)

        var whom: WireTermsProvision.OneOf_Whom {
            switch self {
            case .role(let name): .role(name)
            case .person(let id): .person(id.bytes.field)
            }
        }
    }

    /// This member's records, filed under one patient. Later versions follow.
    package var records: [Identifier]
    package var member: Identifier
    package var audience: Audience
    /// Readers must ask for this purpose.
    package var purpose: PurposeOfUse
    package var ground: Ground
    /// The record that is the reason for the disclosure, such as a Claim. Its erasure ends the
    /// disclosure.
    package var topic: Identifier
    /// The standing legal duty under which they go. The patient sees the hand-over only after that
    /// statute's delay.
    package var duty: Digest?

    package init(
        _ records: [Identifier], to audience: Audience, at member: Identifier,
        for purpose: PurposeOfUse, on ground: Ground, topic: Identifier, duty: Digest? = nil
    ) {
        self.records = Set(records).sorted()
        self.audience = audience
        self.member = member
        self.purpose = purpose
        self.ground = ground
        self.topic = topic
        self.duty = duty
    }

    /// `nil` for any other basis.
    init?(_ opened: WireOpenBasis, _ terms: WireShareTerms) {
        guard opened.capacity == Capacity.node.rawValue, let ground = terms.disclosureGround,
            let topic = terms.legal.split(separator: "/").dropFirst().first
                .flatMap({ Identifier(hex: String($0)) }),
            let member = Identifier(opened.grantee),
            let purpose = opened.purposes.first.flatMap(PurposeOfUse.init(rawValue:))
        else { return nil }
        self.init(
            terms.records.compactMap { Identifier($0) },
            to: Identifier(terms.provision.person).map(Audience.person)
                ?? .role(terms.provision.role),
            at: member, for: purpose, on: ground, topic: topic, duty: terms.disclosureDuty)
    }

    /// - Parameters:
    ///   - patient: the Patient's record, or the one record where there is no Patient here.
    ///   - classes: of sensitive data that it reaches.
    func terms(of patient: Identifier, reaching classes: Choice<Sensitivity>) -> WireShareTerms {
        var terms = WireShareTerms()
        terms.patient = patient.bytes.field
        terms.records = records.sorted().map { $0.bytes.field }
        terms.provision.sensitivity = classes.codes
        // Nodes of all releases preserve this field, and none uses it in access decisions.
        terms.legal = "\(ground.rawValue)/\(topic)" + (duty.map { "/\($0)" } ?? "")
        terms.provision.whom = audience.whom
        return terms
    }
}

extension WireShareTerms {
    /// `nil` where they are not a disclosure's.
    var disclosureGround: Disclosure.Ground? {
        legal.split(separator: "/").first.flatMap { Disclosure.Ground(rawValue: String($0)) }
    }

    /// The standing duty under which a disclosure was made.
    var disclosureDuty: Digest? {
        legal.split(separator: "/").dropFirst(2).first.flatMap { Digest(hex: String($0)) }
    }
}

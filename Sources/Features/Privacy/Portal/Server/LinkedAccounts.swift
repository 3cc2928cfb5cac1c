package import CairnKit
import Consent
import FoundationEssentials
import Sharing

/// A patient or guardian of this member who signs with the passkeys of their account at another,
/// their home member.
///
/// A key that belonged to both persons would link them on the ledger. So the person here has a key
/// that this node keeps, and uses only for what a current key of the home person has signed.
struct LinkedAccount: PatientRecordValue {
    static let kind = "linked-account"

    /// The holder's own signature on a consent, which the ledger does not get.
    struct Signature: Codable {
        let consent: Digest
        /// A `WireStamp`.
        let stamp: Data
    }

    let person: Identifier
    /// The record id of the Patient for whom they were invited.
    let patient: Identifier
    let homePerson: Identifier
    /// Names the same patient at the home member: see `PortalConsent`.
    let token: Digest
    let keyID: Digest
    /// The Ed25519 private key.
    let secret: Data
    var signatures: [Signature] = []

    var key: WalletKey {
        get throws { WalletKey(try Curve25519.Signing.PrivateKey(rawRepresentation: secret)) }
    }

    var filing: PatientFiling {
        PatientFiling(name: "\(keyID)", patient: patient, keys: ["\(homePerson)"])
    }
}

/// This member's linked accounts. One counts only while the ledger has its key, which takes the
/// same signatures of staff as a passkey.
package final class LinkedAccounts: Sendable {
    private let store: PatientRecordStore<LinkedAccount>
    private let access: AccessControl

    init(_ context: NodeContext) {
        store = PatientRecordStore(context)
        access = context.access
    }

    /// Makes the key for an accepted invitation, which staff then sign for.
    package func makeKey(
        for person: Identifier, of patient: Identifier, _ acceptance: Acceptance
    ) async throws -> PublicKey {
        let secret = Curve25519.Signing.PrivateKey()
        let key = try WalletKey(secret).signingKey.publicKey()
        try await store.put(
            LinkedAccount(
                person: person, patient: patient, homePerson: acceptance.person,
                token: acceptance.token, keyID: key.id, secret: secret.rawRepresentation))
        return key
    }

    func account(withKey key: Digest) async throws -> LinkedAccount? {
        try await store.get("\(key)").flatMap { try isActive($0.value) ? $0.value : nil }
    }

    /// The active accounts of a person of `home`.
    func accounts(of homePerson: Identifier, at home: Identifier) async throws -> [LinkedAccount] {
        guard try access.people.person(homePerson)?.member == home else { return [] }
        return try await store.all(withKey: "\(homePerson)").map(\.value).filter(isActive)
    }

    private func isActive(_ link: LinkedAccount) throws -> Bool {
        try access.people.holder(ofKey: link.keyID)?.person.id == link.person
    }

    /// Keeps the holder's signature on a consent for somebody else, before that takes effect.
    /// Objections and withdrawals must not wait for this write, since they also work offline.
    func keep(_ stamp: EStamp, on act: CollectedAct, in link: LinkedAccount) async throws {
        guard case .open(let basis) = WireBasisCommand(command: act.intent.command)?.command,
            basis.kind == AccessRule.Kind.consent.rawValue,
            let terms = try access.consents.keystore.shareTerms(basis.terms),
            Identifier(access.state.unsealed(terms.speaker)) == link.person,
            terms.portalToken == nil || Identifier(terms.provision.person) != link.homePerson
        else { return }
        try await store.update(link.filing.name) { stored in
            guard var link = stored else { return nil }
            link.signatures = try link.signatures.filter {
                try $0.consent != act.id
                    && access.state.basis($0.consent)?.isOver(atMs: access.clock()) != true
            }
            link.signatures.append(.init(consent: act.id, stamp: Data(Wire.encode(stamp.wire))))
            return link
        }
    }
}

/// At the home member.
extension LinkedAccounts: KeyGrantSource {
    /// Has each member that the person has ever connected end what the key signed there. The lines
    /// name none of them, since that would tell an administrator where the person is treated.
    package func grants(of person: Identifier, key: Digest) async throws -> [String] {
        let purpose = PurposeOfUse.patrqt.rawValue
        let members = try access.shares.had { $0.purpose == purpose }.compactMap { _, share in
            let terms = try access.consents.keystore.shareTerms(share.terms)
            return terms?.portalToken != nil && terms?.provision.person == person.bytes.field
                ? Identifier(share.custodian) : nil
        }
        var lines: [String] = []
        for member in Set(members).sorted() {
            do {
                let count: Int = try await access.services[MemberCalls.self].ask(
                    member, PortalCall.stolen.rawValue, key)
                if count > 0 { lines.append(Counted.text(count, "consent") + " at another member") }
            } catch is NodeError {
                lines.append(
                    "not yet its consents at a member that did not answer: report the key again")
            }
        }
        return lines
    }
}

extension CairnNode {
    var linkedAccounts: LinkedAccounts { services[LinkedAccounts.self] }
}

extension AccessControl {
    fileprivate var people: PeopleDirectory { PeopleDirectory(state: state, clock: clock) }

    /// The patient or guardian of `member` whose current key made an author's stamp.
    func patient(who stamp: EStamp, of digest: Digest, at member: Identifier) throws -> Caller? {
        guard stamp.purpose == .author, let (person, key) = try people.holder(ofKey: stamp.key),
            person.member == member, try stamp.holds(for: digest, key: key, parsed: ParsedKey(key))
        else { return nil }
        let roles = person.knownRoles.intersection([.patient, .guardian])
        guard !roles.isEmpty else { return nil }
        return Caller(
            person: person.id, member: member, roles: roles, tier: .ownKey, key: stamp.key,
            evidence: digest)
    }
}

extension EStamp {
    init(proof: Data) throws {
        try self.init(
            Wire.decode(
                WireStamp.self, from: [UInt8](proof), what: "signature",
                limitBytes: WireLimit.intentBytes))
    }
}

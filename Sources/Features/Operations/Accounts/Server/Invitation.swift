import CairnKit
import Governance

/// A person's latest invitation. That of a patient or guardian is erased with the patient.
struct Invitation: PatientRecordValue {
    static let kind = "account-invitation"
    /// The search key of invitations that wait for staff.
    static let answeredKey = "answered"
    /// Enough for slips of the finger, and too few to guess a date of birth.
    static let attemptsMax = 5
    /// How long a restoration waits for its passkey and both signatures.
    static let restorationMs = Duration.days(1).ms

    enum Purpose: String, Codable { case patient, guardian, staff, restoration }

    enum State: String, Codable {
        case sent, answered, activated, withdrawn, expired, locked

        var isOpen: Bool { self == .sent || self == .answered }
    }

    /// The guardian's details, from which a RelatedPerson is made.
    struct Guardian: Codable {
        let name: String
        let relationship: String
        let until: String
        let isReadOnly: Bool
        let hidesSensitive: Bool
        /// The account that they have for another ward.
        let account: Identifier?

        /// What the signer grants.
        var sentences: [String] {
            [
                localized("Access ends after \(until)."),
                hidesSensitive
                    ? localized("Sensitive records stay hidden.")
                    : localized("It includes sensitive records."),
            ]
                + (isReadOnly
                    ? []
                    : [localized("They act for the patient, as in consents and erasure.")])
        }
    }

    /// The account at another member in which it was accepted.
    struct Home: Codable {
        let member, person: Identifier
        /// Names the chart there.
        let token: Digest
        let birthDate: String
        /// The patient's name there, if it differs, until staff have decided. It is kept no longer,
        /// because an erasure at that member does not reach it.
        var otherName: String?
        /// The Ed25519 public key of the linked account.
        let key: [UInt8]
    }

    let person: Identifier
    let purpose: Purpose
    /// The record id of the Patient whose chart it opens.
    var patient: Identifier?
    var guardian: Guardian?
    /// The patient's date of birth, which the invited person must enter.
    var birthDate: String?
    var email: String?
    /// The tag of the language in which it was accepted, for later mail.
    var language: String?
    /// The SHA-256 of the link's secret.
    var digest = Digest.zero
    var untilMs: UInt64 = 0
    var progress = State.sent
    var failedAttempts = 0
    var request: Roster.KeyRequest?
    /// The search key by which a home member finds it; `nil` for staff.
    var homeKey: String?
    var home: Home?
    /// Shown only on the device that made the key. It is drawn at random, since one derived from
    /// the key could be matched by trying keys.
    var code: String?
    /// Who signed for the key.
    var signers: [Identifier] = []
    /// For a further ward: whether a practitioner or nurse asked for it.
    var isByClinician: Bool?

    /// The account that a patient has already, such as one derived from a wallet.
    var account: Identifier?

    var usesAccount: Bool { guardian?.account ?? account != nil }

    /// The key that staff sign for; `nil` until it is answered.
    var key: PublicKey? {
        request?.key ?? home.flatMap { try? PublicKey(scheme: .ed25519, bytes: $0.key) }
    }

    mutating func answer() {
        progress = .answered
        code = "\(Int.random(in: 100_000...999_999))"
    }

    mutating func noteWrongDate() {
        failedAttempts += 1
        if failedAttempts >= Self.attemptsMax { progress = .locked }
    }

    mutating func activate(by signer: Identifier) {
        signers = signers.filter { $0 != signer } + [signer]
        progress = .activated
        home?.otherName = nil
    }

    var filing: PatientFiling {
        PatientFiling(
            name: "\(person)", patient: patient,
            keys: (patient.map { ["\($0)"] } ?? []) + [homeKey].compactMap(\.self)
                + (progress == .answered ? [Self.answeredKey] : []))
    }

    var path: String { "/accounts/\(person)" }

    func state(atMs nowMs: UInt64) -> State {
        progress.isOpen && untilMs <= nowMs ? .expired : progress
    }

    /// Its state, for staff.
    func sentence(atMs nowMs: UInt64) -> String {
        switch state(atMs: nowMs) {
        case .sent: localized("The link has not been used yet.")
        case .answered where usesAccount: localized("A second member of staff must confirm this.")
        case .activated where usesAccount: localized("The chart was added to their account.")
        case .answered where home != nil:
            localized("It was accepted in an account at another provider, and waits for its code.")
        case .activated where home != nil:
            localized("Their account at another provider now opens this chart.")
        case .answered: localized("A passkey was created and waits for its code.")
        case .activated: localized("The passkey was activated.")
        case .withdrawn: localized("The invitation was withdrawn.")
        case .expired: localized("The invitation has expired.")
        case .locked:
            localized(
                """
                The invitation was locked after \(Self.attemptsMax) wrong dates of \
                birth. Check that this is the right chart and the right address.
                """)
        }
    }
}

import CairnKit
import ClaimRules
import FoundationEssentials
import InsuranceContract

/// Where a claim stands.
enum ClaimStatus: String, Codable, Sendable, CaseIterable {
    /// The insurer has not answered yet.
    case submitted
    /// It waits for an officer, as do the next two.
    case pending, appealed, disputed
    case approved, partial, denied, cancelled
    /// The payer has signed the payment.
    case paid
    /// The payee has signed too, or the payment for a replaced claim covers it.
    case settled

    /// The officer's queue.
    static let queue: Set<ClaimStatus> = [.pending, .appealed, .disputed]
    static let undecided = queue.union([.submitted])

    init(_ entry: WireInsuranceEntry) {
        self =
            switch (entry.status, entry.payment) {
            case (.approved, .sent), (.partial, .sent): .paid
            case (.approved, .received), (.partial, .received): .settled
            case (.approved, _): .approved
            case (.partial, _): .partial
            case (.pending, _): .pending
            case (.denied, _): .denied
            case (.appealed, _): .appealed
            case (.disputed, _): .disputed
            case (.cancelled, _): .cancelled
            case (.submitted, _), (.UNRECOGNIZED, _): .submitted
            }
    }
}

/// What the caller can do with a claim now.
enum ClaimAction: String, Codable, Sendable, CaseIterable {
    case decide, pay, confirm, cancel, correct, appeal, dispute, reopen, refund
}

/// A step that the insurer recorded.
struct ClaimEvent: Codable, Sendable {
    enum Kind: String, Codable, Sendable {
        case adjudicated, decided, appealed, disputed, paid
        /// The claim awaits a new decision, and keeps its amounts until then.
        case reopened
        /// Its cancellation was booked. The amount has moved to its correction.
        case reversed
        /// The amount was paid on the claim that this one corrects.
        case carried
        /// The provider has paid the amount back.
        case refunded
    }

    let kind: Kind
    let atMs: UInt64
    /// The officer's note, the patient's statement or the payment's reference. Providers do not get
    /// the patient's statements.
    var text: String?
    /// The money that the step moved, in minor units. It is never negative.
    var amount: Int64?
}

/// A record that a claim cites, as the insurer got it.
struct CitedRecord: Codable, Sendable {
    /// `Type/id` at the provider.
    let reference: String
    let json: Data
    /// Whether it opens the commitment that the ledger has of it.
    let isVerified: Bool
}

/// A record that a claim cites and its insurer does not get.
struct WithheldRecord: Codable, Sendable {
    /// No reason distinguishes a label from an objection, or a hidden record from a missing one.
    enum Reason: String, Codable, Sendable {
        case notPermitted = "not-permitted"
        case billNotPermitted = "bill-not-permitted"
        case billWithdrawn = "bill-withdrawn"
        /// At the insurer: the provider did not say whether the bill is still permitted.
        case billUnconfirmed = "bill-unconfirmed"
        /// At the insurer: nothing was paid, and the provider can no longer be asked.
        case providerLeft = "provider-left"
        case unclassified
        case noPolicy = "no-policy"
        case noPatient = "no-patient"
        case unavailable
    }

    /// `Type/id`, as the Claim has it.
    let reference: String
    let reason: Reason

    init(_ reference: String, _ reason: Reason) {
        self.reference = reference
        self.reason = reason
    }

    var words: String {
        let what =
            reference.hasPrefix("Claim/")
            ? localized("the claim's diagnoses and other details") : reference
        return switch reason {
        case .notPermitted: localized("\(what) (the patient has not permitted it)")
        case .unclassified: localized("\(what) (notes, files or unknown terms need a consent)")
        case .billNotPermitted: localized("the whole claim, until the patient consents")
        case .billWithdrawn: localized("the services billed (the patient no longer permits it)")
        case .billUnconfirmed: localized("the services billed (until the provider's node answers)")
        case .providerLeft: localized("the services billed (the provider has left the network)")
        case .noPolicy: localized("\(what) (no policy of the patient covers that day)")
        case .noPatient: localized("\(what) (filed under no patient)")
        case .unavailable: localized("\(what) (erased, moved, or not yours to pass on)")
        }
    }
}

/// A claim as one caller sees it.
struct ClaimView: Codable, Sendable {
    let id: String
    let status: ClaimStatus
    /// The members' names.
    let provider, insurer: String
    let submittedMs: UInt64
    /// The FHIR Claim.
    var claim: Data
    var patientName = ""
    /// The id of the patient's policy; `nil` if the insurer found none.
    var policy: String?
    var planName: String?
    /// `nil` until the insurer has answered. Only its officers get the fraud indicators.
    var adjudication: Adjudication?
    /// For an officer who reads it singly: what an approval would grant now, if that differs.
    var proposal: Adjudication?
    /// The id of the officer who is responsible for the decision.
    var officer: String?
    /// Oldest first.
    var events: [ClaimEvent] = []
    /// For officers only.
    var cited: [CitedRecord] = []
    /// What the insurer does not get. The provider sets it for a claim that is read singly. The
    /// insurer sets it only when the whole bill is withheld.
    var withheld: [WithheldRecord]?
    var actions: Set<ClaimAction> = []
    /// Set at the provider while the ledger names a newer outcome than the one it has fetched. The
    /// status is then current, but the amounts and events may not be.
    var isOutdated: Bool?
    /// Set while its newest payment is not final.
    var isUnconfirmed: Bool?
    /// Set while its payment may still move to its correction.
    var isReversalOpen: Bool?
    /// The name of its provider or insurer, if that has left the network.
    var departed: String?

    /// Whether the claim is not sent until the patient consents.
    var isHeld: Bool { withheld?.contains { $0.reason == .billNotPermitted } == true }
    /// Whether an officer may not see its services now.
    var isBillWithheld: Bool {
        withheld?.contains {
            [.billWithdrawn, .billUnconfirmed, .providerLeft].contains($0.reason)
        } == true
    }
    /// `nil` if nothing is withheld.
    var withheldWords: String? {
        guard let withheld, !withheld.isEmpty else { return nil }
        return localized(
            "Withheld from \(insurer): \(withheld.map(\.words).joined(separator: "; ")).")
    }

    /// The FHIR Claim.
    var resource: JSONView { get throws { try JSONDocument(parsing: [UInt8](claim)).root } }
    /// The newest decision.
    var decision: ClaimEvent? { events.last { $0.kind == .adjudicated || $0.kind == .decided } }
    /// Whether rules made the newest decision, and no officer.
    var isAutomatic: Bool { decision?.kind == .adjudicated }
    /// In minor units.
    var paid: Int64 { events.paid }
    /// Negative where more was paid than is now granted, so that the provider owes a refund.
    var due: Int64 {
        guard status != .cancelled else { return isReversalOpen == true ? 0 : -paid }
        guard let adjudication, adjudication.status != .pending else { return 0 }
        return adjudication.benefit - paid
    }
    /// Whether the insurer can record a refund now.
    var isRefundable: Bool { due < 0 && !ClaimStatus.undecided.contains(status) }
    /// Whether the insurer can pay it now.
    var isPayable: Bool {
        [.approved, .partial].contains(status) && adjudication?.use == .claim && due > 0
    }
}

extension [ClaimEvent] {
    /// What the provider has received for the claim, and not given back.
    var paid: Int64 {
        Swift.max(0, total(of: [.paid, .carried]) - total(of: [.reversed, .refunded]))
    }

    /// Whether the claim was reopened after its newest decision.
    var isReopened: Bool {
        last { [.adjudicated, .decided, .reopened].contains($0.kind) }?.kind == .reopened
    }

    /// It saturates, since a provider has the amounts from another member.
    func total(of kinds: Set<ClaimEvent.Kind>) -> Int64 {
        filter { kinds.contains($0.kind) }.compactMap(\.amount).reduce(0) { sum, amount in
            let (next, overflow) = sum.addingReportingOverflow(Swift.max(0, amount))
            return overflow ? .max : next
        }
    }
}

/// A member that has an insurer officer.
struct InsurerView: Sendable {
    let id: Identifier
    let name: String
}

/// A policy as one caller sees it.
struct PolicyView: Sendable {
    /// The system of the identifier that holds a policy's number.
    static let system = "urn:cairn:policy"

    enum Status: String, Codable, Sendable, CaseIterable { case requested, active, ended }
    enum Action: String, Codable, Sendable, CaseIterable { case issue, sign, end }

    let id: String
    let status: Status
    let isSignedByInsurer, isSignedByPatient: Bool
    /// The members' names.
    let member, insurer: String
    let patientName: String
    /// The Patient's FHIR id; `nil` at the insurer.
    let patient: String?
    let plan: InsurancePlan
    let start: String
    let end: String?
    /// The command of the contract `claims` that the patient signs, in hexadecimal digits.
    let signCommand: String
    let actions: Set<Action>
}

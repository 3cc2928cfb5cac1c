import LedgerCore

/// Why a contract did not accept a transaction. The raw values are stable: they stand in blocks.
/// A feature's contract adds its own in an extension.
package struct RefusalReason: Hashable, Sendable, CustomStringConvertible {
    package let rawValue: String

    package init(_ rawValue: String) { self.rawValue = rawValue }

    package var description: String { rawValue }

    package static let malformed = RefusalReason("malformed")
    package static let wrongNetwork = RefusalReason("wrong-network")
    package static let wrongChannel = RefusalReason("wrong-channel")
    package static let outsideWindow = RefusalReason("outside-window")
    package static let windowTooLong = RefusalReason("window-too-long")
    package static let duplicate = RefusalReason("duplicate")
    package static let unknownContract = RefusalReason("unknown-contract")
    package static let unknownNode = RefusalReason("unknown-node")
    package static let unknownAuthor = RefusalReason("unknown-author")
    package static let stampMissing = RefusalReason("stamp-missing")
    package static let stampInvalid = RefusalReason("stamp-invalid")
    package static let stampNotAllowed = RefusalReason("stamp-not-allowed")
    package static let keyRevoked = RefusalReason("key-revoked")
    package static let keyNotYet = RefusalReason("key-not-yet")
    package static let policyNotMet = RefusalReason("policy-not-met")
    package static let recordExists = RefusalReason("record-exists")
    package static let unknownRecord = RefusalReason("unknown-record")
    package static let versionConflict = RefusalReason("version-conflict")
    package static let notCustodian = RefusalReason("not-custodian")
    package static let claimHeld = RefusalReason("claim-held")
    package static let outboxMismatch = RefusalReason("outbox-mismatch")
    package static let deferralEarly = RefusalReason("deferral-early")
    package static let alreadyExists = RefusalReason("already-exists")
    package static let unknownSubject = RefusalReason("unknown-subject")
    package static let unknownRole = RefusalReason("unknown-role")
    package static let lastAdministrator = RefusalReason("last-administrator")
    package static let memberOrders = RefusalReason("member-orders")
    /// The only member cannot leave.
    package static let lastMember = RefusalReason("last-member")
    package static let notProposable = RefusalReason("not-proposable")
    package static let policyInvalid = RefusalReason("policy-invalid")
    package static let proposalsFull = RefusalReason("proposals-full")
    package static let unknownProposal = RefusalReason("unknown-proposal")
    package static let proposalClosed = RefusalReason("proposal-closed")
    package static let proposalExpired = RefusalReason("proposal-expired")
    package static let alreadyStamped = RefusalReason("already-stamped")
    package static let versionNotActive = RefusalReason("version-not-active")
    package static let contractPaused = RefusalReason("contract-paused")
    package static let notPausable = RefusalReason("not-pausable")
    package static let activationWaits = RefusalReason("activation-waits")
    package static let heightPassed = RefusalReason("height-passed")
    package static let handOverBroken = RefusalReason("hand-over-broken")
    package static let handOverNotHolder = RefusalReason("hand-over-not-holder")
    package static let handOverRedirected = RefusalReason("hand-over-redirected")
    package static let handOverForked = RefusalReason("hand-over-forked")
    package static let handOverNotAccepted = RefusalReason("hand-over-not-accepted")
    package static let recordErased = RefusalReason("record-erased")
    package static let legalHold = RefusalReason("legal-hold")
    package static let holdsFull = RefusalReason("holds-full")
    package static let unknownHold = RefusalReason("unknown-hold")
    package static let unknownErasure = RefusalReason("unknown-erasure")
    package static let erasureWaits = RefusalReason("erasure-waits")
    package static let erasureClosed = RefusalReason("erasure-closed")
    package static let sameOfficer = RefusalReason("same-officer")
    package static let unknownShare = RefusalReason("unknown-share")
    package static let shareOver = RefusalReason("share-over")
    package static let shareOpen = RefusalReason("share-open")
    package static let basisHolds = RefusalReason("basis-holds")
    package static let unknownBasis = RefusalReason("unknown-basis")
    package static let basisOver = RefusalReason("basis-over")
    package static let unknownEmergency = RefusalReason("unknown-emergency")
    package static let emergencyReviewed = RefusalReason("emergency-reviewed")
    package static let receiptsBehind = RefusalReason("receipts-behind")
    package static let noRecovery = RefusalReason("no-recovery")
    package static let webauthnMalformed = RefusalReason("webauthn-malformed")
    package static let webauthnType = RefusalReason("webauthn-type")
    package static let webauthnChallenge = RefusalReason("webauthn-challenge")
    package static let webauthnOrigin = RefusalReason("webauthn-origin")
    package static let webauthnRelyingParty = RefusalReason("webauthn-relying-party")
    package static let webauthnUserNotVerified = RefusalReason("webauthn-user-not-verified")

    /// The refusal reason for an invalid signature.
    init(_ problem: StampProblem) {
        // WebAuthn faults have their own reasons; all others are `stamp-invalid`.
        if case .doesNotHold(_, .webauthn(let fault), _) = problem {
            self = RefusalReason(fault.rawValue)
        } else {
            self = .stampInvalid
        }
    }

    /// The refusal reason for an invalid hand-over chain.
    init(_ kind: HandOverChain.Fault.Kind) {
        switch kind {
        case .broken: self = .handOverBroken
        case .notHolder: self = .handOverNotHolder
        case .redirected: self = .handOverRedirected
        case .forked: self = .handOverForked
        case .notAccepted: self = .handOverNotAccepted
        }
    }
}

/// A contract's "no", with its stable reason.
package struct Refusal: Error, Hashable, Sendable {
    package let reason: RefusalReason

    package init(_ reason: RefusalReason) { self.reason = reason }
}

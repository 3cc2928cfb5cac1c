package import Contracts
package import LedgerCore

extension Contracts.Name {
    package static let claims = Contracts.Name(rawValue: "claims")
}

extension RefusalReason {
    package static let unknownCase = RefusalReason("unknown-case")

    /// The step was based on an earlier state of the claim or of its policy.
    package static let caseChanged = RefusalReason("case-changed")

    /// The state of the claim or policy does not allow the step.
    package static let caseClosed = RefusalReason("case-closed")

    package static let serviceClaimed = RefusalReason("service-claimed")

    package static let notApproved = RefusalReason("not-approved")
}

extension StateKey {
    /// How the keys of policies and claims begin.
    package static let insurancePrefix = StateKey(contract: .claims, [UInt8(ascii: "c")]).bytes

    /// A policy or a claim.
    package static func insurance(_ id: Identifier) -> StateKey {
        StateKey(contract: .claims, [UInt8(ascii: "c")] + id.bytes)
    }

    /// Is there once a claim's file cannot be superseded any more.
    static func insuranceFileKept(_ id: Identifier) -> StateKey {
        StateKey(contract: .claims, [UInt8(ascii: "f")] + id.bytes)
    }

    /// Is there from the cancellation of a decided claim until its insurer has booked that.
    static func insuranceReversal(_ id: Identifier) -> StateKey {
        StateKey(contract: .claims, [UInt8(ascii: "r")] + id.bytes)
    }

    /// The claim that this one corrects.
    static func insurancePredecessor(_ id: Identifier) -> StateKey {
        StateKey(contract: .claims, [UInt8(ascii: "p")] + id.bytes)
    }

    /// The claim that corrects this one.
    static func insuranceSuccessor(_ id: Identifier) -> StateKey {
        StateKey(contract: .claims, [UInt8(ascii: "n")] + id.bytes)
    }

    /// Is there for a correction that takes over a payment.
    static func insuranceCarried(_ id: Identifier) -> StateKey {
        StateKey(contract: .claims, [UInt8(ascii: "m")] + id.bytes)
    }

    /// The claim that holds a service token or a turn token.
    package static func insuranceToken(_ token: Digest) -> StateKey {
        StateKey(contract: .claims, [UInt8(ascii: "t")] + token.bytes)
    }
}

extension StateOverlay {
    /// A policy or a claim.
    package func insurance(_ id: Identifier) throws -> WireInsuranceEntry? {
        try value(.insurance(id), as: WireInsuranceEntry.self)
    }

    /// The claim that holds a token; `nil` if it is free.
    package func claim(holding token: Digest) throws -> Identifier? {
        try claim(at: .insuranceToken(token))
    }

    /// For a cancelled claim that its insurer has yet to book: its correction, or else itself.
    package func openReversal(of id: Identifier) throws -> Identifier? {
        try claim(at: .insuranceReversal(id))
    }

    /// The claim that a correction replaced.
    package func claim(correctedBy id: Identifier) throws -> Identifier? {
        try claim(at: .insurancePredecessor(id))
    }

    /// The correction that replaced a claim.
    package func claim(correcting id: Identifier) throws -> Identifier? {
        try claim(at: .insuranceSuccessor(id))
    }

    func carriesPayment(_ id: Identifier) throws -> Bool {
        try claim(at: .insuranceCarried(id)) != nil
    }

    private func claim(at key: StateKey) throws -> Identifier? {
        try value(key, as: WireInsuranceToken.self).flatMap { Identifier($0.claim) }
    }
}

/// What a claim's state allows. The contract enforces it, and nodes offer the same.
extension WireInsuranceEntry {
    /// Whether a decision is awaited.
    package var isOpen: Bool { [.submitted, .pending, .appealed, .disputed].contains(status) }

    /// Whether a decision stands.
    package var isDecided: Bool { !isOpen && status != .cancelled }

    /// A patient appeals once. An approval can be appealed too, since it may leave them a share.
    package var isAppealable: Bool { isDecided && !wasAppealed }

    /// A patient disputes once, at any time after the first decision.
    package var isDisputable: Bool { ![.submitted, .cancelled].contains(status) && !wasDisputed }

    /// An appeal or a dispute holds a payment back.
    package var isPayable: Bool { payment == .due && [.approved, .partial].contains(status) }

    /// Whether its services stay taken after a denial, so that they cannot be billed again.
    package var keepsServices: Bool { payments > 0 || wasDisputed }

    /// Whether the provider can still cancel or correct it. A dispute must have ended in approval,
    /// or the provider could bill a service again that the patient never received.
    package func isCancellable(_ state: StateOverlay) throws -> Bool {
        guard status != .cancelled else { return false }
        guard keepsServices else { return true }
        guard !wasDisputed || [.approved, .partial].contains(status) else { return false }
        return try ClaimsContract.reverses(state)
    }

    /// Whether both parties have signed a policy.
    package var isSigned: Bool { !officer.isEmpty && !holder.isEmpty }
}

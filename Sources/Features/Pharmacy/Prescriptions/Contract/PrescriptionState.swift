package import Contracts
package import LedgerCore
import SwiftProtobuf

extension Contracts.Name {
    package static let prescriptions = Contracts.Name(rawValue: "prescriptions")
}

extension RefusalReason {
    package static let unknownPrescription = RefusalReason("unknown-prescription")
    package static let tokenInvalid = RefusalReason("token-invalid")
    package static let notDispensable = RefusalReason("not-dispensable")
    package static let quantityExceeded = RefusalReason("quantity-exceeded")
    package static let fillExists = RefusalReason("fill-exists")
    package static let unknownFill = RefusalReason("unknown-fill")
    package static let fillUndone = RefusalReason("fill-undone")
    package static let fillTooOld = RefusalReason("fill-too-old")
}

extension StateKey {
    /// A prescription, by `PrescriptionContract.id`.
    package static func prescription(_ id: Digest) -> StateKey {
        StateKey(contract: .prescriptions, [UInt8(ascii: "p")] + id.bytes)
    }

    /// How the keys of prescriptions begin.
    package static let prescriptionPrefix =
        StateKey(contract: .prescriptions, [UInt8(ascii: "p")]).bytes

    /// How the keys of a member's fills begin.
    package static func fillPrefix(of member: Identifier) -> [UInt8] { fills(member, []).bytes }

    /// One dispense. Fills are a member's own: no other can take an id by being first.
    package static func fill(_ id: Identifier, of member: Identifier) -> StateKey {
        fills(member, id.bytes)
    }

    private static func fills(_ member: Identifier, _ id: [UInt8]) -> StateKey {
        StateKey(contract: .prescriptions, [UInt8(ascii: "f")] + member.bytes + id)
    }
}

/// Where a prescription stands at a moment.
package enum PrescriptionStatus: String, Sendable, CaseIterable, Codable {
    case active
    case partlyDispensed = "partly-dispensed"
    case dispensed, cancelled, expired
    case notYetValid = "not-yet-valid"
    case onHold = "on-hold"
    case lockedAbroad = "locked-abroad"

    /// Whether a pharmacy can dispense from it.
    package var isDispensable: Bool { self == .active || self == .partlyDispensed }
}

extension WirePrescriptionState {
    /// All supplies together. The contract's limits keep it far from overflow.
    package var total: UInt64 { terms.quantity * (UInt64(terms.repeats) + 1) }

    /// What has not been dispensed.
    package var remaining: UInt64 { total - min(total, dispensed) }

    /// The most that one dispense may take.
    package var available: UInt64 { min(remaining, terms.quantity) }

    /// Where it stands at a time in ms since 1970.
    package func status(atMs timeMs: UInt64) -> PrescriptionStatus {
        if timeMs < lockedUntilMs, cancelledMs == 0 { return .lockedAbroad }
        if dispensed > 0, remaining == 0, unconfirmed == 0 || cancelledMs == 0 { return .dispensed }
        if cancelledMs != 0 { return .cancelled }
        if terms.untilMs != 0, timeMs > terms.untilMs { return .expired }
        if terms.held { return .onHold }
        if timeMs < terms.fromMs { return .notYetValid }
        return dispensed == 0 ? .active : .partlyDispensed
    }
}

import CairnKit
import InsuranceContract

/// What it means for claims and policies that a provider or an insurer leaves the network.
struct InsuranceDepartures: InsurancePart, DepartureSource {
    let insurance: InsuranceService

    func effects(ofRemoving member: Identifier) throws -> [String] {
        var sent = 0
        var received = 0
        var policies = 0
        try state.entries(prefix: StateKey.insurancePrefix) { _, value in
            let entry = try WireInsuranceEntry(stored: value)
            let isInsurer = Identifier(entry.insurer) == member
            if entry.isPolicy {
                if isInsurer, entry.isSigned, entry.endedMs == 0 { policies += 1 }
            } else if entry.isOpen || entry.isPayable || entry.payment == .sent {
                if isInsurer { received += 1 }
                if !isInsurer, Identifier(entry.member) == member { sent += 1 }
            }
        }
        return [
            (sent, "unsettled claim", "from it can get no more answers or receipts."),
            (received, "unsettled claim", "to it must be settled outside the network."),
            (policies, "policy holder", "can no longer have claims sent to it."),
        ].filter { $0.0 > 0 }.map { "\(Counted.text($0, $1)) \($2)" }
    }

    func concerns(_ subject: Identifier, with member: Identifier) throws -> Bool {
        try insurance.viewer.entries(about: [subject], isPolicy: true).contains {
            Identifier($0.entry.insurer) == member && $0.entry.endedMs == 0
        }
    }

    /// The name of a party to a claim or policy that has left.
    func departed(from entry: WireInsuranceEntry) throws -> String? {
        try state.departedName(of: Identifier(entry.insurer))
            ?? state.departedName(of: Identifier(entry.member))
    }
}

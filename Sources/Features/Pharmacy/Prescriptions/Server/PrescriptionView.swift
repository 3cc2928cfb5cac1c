import CairnKit
import PrescriptionsContract

/// A prescription with its state on the ledger, for the API and the console.
struct PrescriptionView: Sendable {
    /// What the ledger says of the signature on the version that is shown.
    struct Signature: Codable, Sendable {
        let person: Identifier
        let name: String
        /// Whether what is shown was compared with what was signed.
        let isVerified: Bool
        /// `false` if the member's node signed for its logged-in user.
        let isOwnKey: Bool
    }

    let id: Digest
    let order: MedicationOrder
    /// The CodeableConcept.
    let concept: JSONView?
    let issuer: Identifier
    let issuerName: String
    let signature: Signature
    let patientName, birthDate: String?
    var entry: WirePrescriptionState
    let nowMs: UInt64
    /// Why nothing more is dispensed, in lower case.
    let ending: String?

    var status: PrescriptionStatus { entry.status(atMs: nowMs) }
    var medicine: String { concept?.concept ?? order.medicine ?? "Unnamed medicine" }

    func words(_ thousandths: UInt64) -> String { Amount(thousandths).words(order.unit) }

    func shown(_ thousandths: UInt64) -> String { Amount(thousandths).shown(order.unit) }

    /// The state in a line, in lower case.
    var summary: String {
        "\(status.words): \(Amount(entry.dispensed)) of \(words(entry.total)) dispensed, "
            + "\(Amount(entry.remaining)) remaining" + (ending.map { "; \($0)" } ?? "")
            + (entry.unconfirmed == 0 ? "" : "; \(Amount(entry.unconfirmed)) unconfirmed abroad")
    }

    /// Why a quantity cannot be dispensed now.
    func conflict(asking quantity: Amount) -> NodeError {
        let hint =
            switch status {
            case .active, .partlyDispensed:
                "\(quantity) is too much; dispense at most \(words(entry.available)) now"
            case .notYetValid:
                "it is valid from \(FHIRTime.minute(Int64(clamping: entry.terms.fromMs)))"
            case .lockedAbroad: "try again in a few minutes"
            case .onHold: "ask the prescriber to release it"
            case .dispensed, .cancelled, .expired:
                ending == nil ? "the patient needs a new prescription" : "contact the prescriber"
            }
        return NodeError(
            .conflict, "nothing was dispensed; the prescription is \(summary)", hint: hint)
    }

    var reply: PrescriptionAPI.Reply {
        func time(_ ms: UInt64) -> String? { ms == 0 ? nil : Instant.format(Int64(clamping: ms)) }
        let isNamed = patientName != nil || birthDate != nil
        return PrescriptionAPI.Reply(
            state: status, summary: summary, medication: medicine,
            dosage: order.dosage.isEmpty ? nil : order.dosage, unit: order.unit,
            repeats: entry.terms.repeats, quantity: Amount(entry.terms.quantity),
            total: Amount(entry.total), dispensed: Amount(entry.dispensed),
            remaining: Amount(entry.remaining), validFrom: time(entry.terms.fromMs),
            validUntil: time(entry.terms.untilMs),
            patient: isNamed ? .init(name: patientName, birthDate: birthDate) : nil,
            prescriber: .init(
                person: "\(signature.person)", name: signature.name, member: "\(issuer)",
                memberName: issuerName, signature: signature.isVerified ? "verified" : "unverified",
                signedWith: signature.isOwnKey ? "own-key" : "node-key"),
            unconfirmed: entry.unconfirmed == 0 ? nil : Amount(entry.unconfirmed))
    }
}

extension PrescriptionStatus {
    var words: String {
        self == .dispensed ? "fully dispensed" : String(rawValue.map { $0 == "-" ? " " : $0 })
    }

    /// The ledger cancels what is left of a finished course, but nobody has cancelled the medicine.
    func label(of order: MedicationOrder) -> String {
        self == .cancelled && order.status == "completed" ? localized("Course finished") : label
    }

    /// In the reader's language.
    var label: String {
        let words = translatedTerm(words)
        return words.prefix(1).uppercased() + words.dropFirst()
    }
}

package import CairnKit

/// What the check knows of a patient: what one caller may read, at all members.
package struct MedicationProfile: Sendable {
    /// A current allergy or medicine.
    package struct Entry: Sendable {
        var item: ProposedMedicine
        package let memberName: String
        package let record: Identifier
        /// The prescription that a substitute was dispensed for.
        var order: Identifier?

        package var name: String { item.name }
        var sentence: String { "\(name.line(atMost: 200)) is recorded at \(memberName)" }
    }

    let nowMs: Int64
    package internal(set) var allergies: [Entry] = []
    package internal(set) var medicines: [Entry] = []
    /// Orders not to give a medicine.
    var prohibited: [Entry] = []
    /// Medicines that have run out or were stopped, and may still act.
    var finished: [(entry: Entry, endMs: Int64)] = []
    /// Current orders that the one being checked renews. They are no duplicates of it.
    var renewed: [Entry] = []
    /// Whether a problem has only a code, from a system that the rules do not use.
    var hasUnreadProblem = false
    /// Why there may be more, as sentences. None depends on a record that is hidden.
    package internal(set) var gaps: [String] = []
    var death: (sentence: String, record: Identifier)?
    /// Completed months.
    var ageMonths: Double?
    /// `atMs` is `nil` if it is undated.
    var weight: (kg: Double, atMs: Int64?, record: Identifier)?

    /// By the growth tables.
    var isWeightImplausible = false
    var isFemale: Bool?
    /// The newest of each factor first.
    var facts: [PatientFact] = []
    /// The factors that were looked for.
    var sought: Set<String> = []
    /// Medicines that somebody stopped, with the reason.
    var stopped: [(entry: Entry, reason: String)] = []

    /// The problems and latest results that any rule depends on.
    package var relevant: [String] {
        var factors = Set<String>()
        var texts = Set<String>()
        return facts.filter {
            ($0.value == nil || factors.insert($0.factor).inserted)
                && texts.insert($0.text).inserted
        }.map(\.text)
    }

    package var isDeceased: Bool { death != nil }
}

/// What the records say of a `PatientFactor`.
struct PatientFact: Sendable {
    static let eGFR = "egfr"
    static let pregnancy = "pregnancy"

    let factor, text, memberName: String
    let records: [Identifier]
    /// In the formulary's unit.
    var value: Double?
    var atMs = Int64.max

    var sentence: String { "\(text.line(atMost: 200)) is recorded at \(memberName)" }
}

package import CairnKit

/// What the check knows of a patient: what one caller may read, at all members.
package struct MedicationProfile: Sendable {
    /// A current allergy or medicine.
    package struct Entry: Sendable {
        let item: ProposedMedicine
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
    /// Medicines that have run out or were stopped, and may still act.
    var finished: [(entry: Entry, endMs: Int64)] = []
    /// Why there may be more, as sentences. None depends on a record that is hidden.
    package internal(set) var gaps: [String] = []
    var death: (sentence: String, record: Identifier)?
    /// Completed months.
    var ageMonths: Double?
    /// `atMs` is `nil` if it is undated.
    var weight: (kg: Double, atMs: Int64?, record: Identifier)?

    package var isDeceased: Bool { death != nil }
}

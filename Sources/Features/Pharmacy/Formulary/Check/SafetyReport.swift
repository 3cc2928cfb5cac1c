package import CairnKit

/// Something that a prescriber or pharmacist should know.
package struct SafetyAlert: Codable, Hashable, Sendable {
    /// The hazard. Cross-reactivity is `allergy`.
    package enum Kind: String, Codable, CaseIterable, Sendable {
        case allergy, interaction, duplicate, dose, deceased
        /// The patient's condition, results, age, genotype or earlier adverse effect.
        case contraindication
        /// Only at a pharmacy: another member reports the medicine as stopped.
        case stopped
        /// A code without text, which the formulary cannot read.
        case unreadable
    }

    /// Only `severe` interrupts.
    package enum Severity: String, Codable, CaseIterable, Sendable {
        case severe, moderate, minor

        var rank: Int { Self.allCases.firstIndex(of: self) ?? 0 }
        var label: String { rawValue.prefix(1).uppercased() + rawValue.dropFirst() }
    }

    package let kind: Kind
    package let severity: Severity
    package let text: String
    /// Where its rule comes from.
    package internal(set) var source: String?
    /// The patient's records that the text tells of. Not encoded.
    package internal(set) var records: [Identifier] = []

    /// Whether nobody may override it. Not encoded.
    package internal(set) var isFatal = false

    private enum CodingKeys: CodingKey { case kind, severity, text, source }

    package init(kind: Kind, severity: Severity, text: String) {
        self.kind = kind
        self.severity = severity
        self.text = text
    }
}

/// What a check found, and what it could not check.
package struct SafetyReport: Codable, Sendable {
    /// Whether the formulary has everything that the text names.
    package var recognised: Bool
    /// The most severe first.
    package var alerts: [SafetyAlert] = []
    /// Sentences.
    package var notChecked: [String] = []
    /// The ingredients or classes that the text was read as.
    package var checkedAs: [String]
    /// The formulary's label.
    package var source: String
    /// What no check covers. It is the same for every patient, and so reveals no hidden record.
    package var scope =
        "Only the formulary's rules and the records that you may read are used. "
        + "Excipients, low doses and whatever stands only in a note are never checked."
    /// What the check did besides, in a sentence.
    package var note: String?

    /// Whether one of the patient's records has only a code, which the formulary cannot read. Not
    /// encoded.
    package internal(set) var hasUnreadRecords = false

    private enum CodingKeys: CodingKey {
        case recognised, alerts, notChecked, checkedAs, source, scope, note
    }

    /// Whether going on needs a reason.
    package var interrupts: Bool { alerts.contains { $0.severity == .severe } }

    /// The report for a terminal.
    package var lines: [String] {
        alerts.map { "\($0.severity.label): \($0.text)" } + notChecked.map { "Not checked: \($0)" }
            + [summary, note, "Formulary: \(source)", scope].compactMap(\.self)
    }

    var summary: String {
        guard recognised else { return "Not recognised: check it yourself." }
        let reading =
            checkedAs.isEmpty ? "Not a medicine." : "Read as \(checkedAs.joined(separator: " + "))."
        guard notChecked.isEmpty else { return reading + " The check is incomplete." }
        return reading + (alerts.isEmpty ? " No rule of the formulary gave an alert." : "")
    }

    mutating func alert(
        _ kind: SafetyAlert.Kind, _ severity: SafetyAlert.Severity, _ text: String,
        _ records: [Identifier] = [], source: String? = nil
    ) {
        var alert = SafetyAlert(kind: kind, severity: severity, text: text)
        if let known = alerts.firstIndex(where: { $0.text == text && $0.severity == severity }) {
            return alerts[known].records += records
        }
        alert.records = records
        alert.source = source
        alerts.insert(alert, at: alerts.count { $0.severity.rank <= severity.rank })
    }

    mutating func fatal(_ text: String, source: String? = nil) {
        let whole = "Fatal route: \(text). This cannot be overridden."
        guard !alerts.contains(where: { $0.text == whole }) else { return }
        var alert = SafetyAlert(kind: .dose, severity: .severe, text: whole)
        alert.isFatal = true
        alert.source = source
        alerts.insert(alert, at: 0)
    }

    mutating func skip(_ text: String) {
        if !notChecked.contains(text) { notChecked.append(text) }
    }
}

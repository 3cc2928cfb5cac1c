import CairnKit
import Formulary

/// A clinician's decision to go ahead despite one severe alert: a DetectedIssue.
struct AlertOverride: Codable, Sendable {
    let alert, reason: String
    let author: String?

    static let type = "DetectedIssue"
    /// The identifier system of `Issuer.Source.overrideKey`.
    static let system = AlertMark.overridden
    /// The same for an alert that awaits its override.
    static let raisedSystem = AlertMark.raised
    private static let actCodes = "http://terminology.hl7.org/CodeSystem/v3-ActCode"
    private static let confidentiality = "http://terminology.hl7.org/CodeSystem/v3-Confidentiality"

    init(_ issue: JSONView) {
        let mitigation = issue["mitigation"]?.first
        alert = issue["detail"]?.string ?? ""
        reason = mitigation?["action"]?.concept ?? ""
        author = mitigation?.reference("author")?.display
    }

    /// For a page. The alert is stored in English, and the reason as it was typed.
    var sentence: String {
        let decision =
            author.map { localized("Overridden by \($0): \(reason)") }
            ?? localized("Overridden: \(reason)")
        return "\(translated(alert)) \(decision)"
    }

    /// A resource's `meta` with sensitivity classes as labels.
    static func meta(_ classes: [String]) -> JSONObject {
        let labels = Set(classes).sorted().map {
            JSONObject.coding($0 == "r" ? confidentiality : actCodes, $0.uppercased())
        }
        return JSONObject(["security": labels])
    }
}

/// The severe alerts that nobody has overridden.
struct OpenAlerts: Sendable {
    let alerts: [SafetyAlert]

    /// Enough against accidents, and short enough to type.
    private static let codeDigits = 8

    init(_ report: SafetyReport, overridden: [AlertOverride] = []) {
        alerts = report.alerts.filter { alert in
            alert.severity == .severe
                && (alert.isFatal || !overridden.contains { $0.alert == alert.text })
        }
    }

    var isEmpty: Bool { alerts.isEmpty }

    /// Stands for exactly these alerts, so that an override covers none that was not shown.
    var code: String {
        let text = alerts.map(\.text).sorted().joined(separator: "\n")
        return String("\(Digest.sha256(Array(text.utf8)))".prefix(Self.codeDigits))
    }

    /// The reason of an override that covers them. Nothing covers a death or a fatal route.
    func reason(in given: PrescriptionAPI.Override?) -> String? {
        given?.alerts == code && !isFinal && !isEmpty ? given?.reason : nil
    }

    var isFinal: Bool { isDeceased || alerts.contains(where: \.isFatal) }
    private var isDeceased: Bool { alerts.contains { $0.kind == .deceased } }

    /// - Parameter outcome: such as "nothing was dispensed".
    func refusal(_ outcome: String) -> NodeError {
        NodeError(
            .conflict, "\(outcome): " + alerts.map(\.text).joined(separator: " "),
            hint: isFinal
                ? isDeceased ? Issuer.deceased.hint : "stop it, and prescribe a safe route"
                : "to go ahead, repeat with --override REASON --alerts \(code) (in the API, "
                    + "override.reason and override.alerts)")
    }

    /// What a form adds to ask for an override.
    var fields: [Field] {
        guard !isEmpty, !isFinal else { return [] }
        return [
            Field("alerts", "", .hidden, initial: code),
            Field(
                "override", localized("Reason for overriding"), isRequired: true,
                hint: localized(
                    "Kept in the record. Prescriber and pharmacist see it with the alert.")),
        ]
    }

    /// Why a form's values do not override them; nothing if no alert was shown before.
    func errors(in values: FormValues) -> [FormError] {
        guard let shown = values["alerts"], !fields.isEmpty else { return [] }
        guard shown == code else {
            return [FormError(nil, localized("The alerts have changed. Read them again."))]
        }
        return values.override != nil ? [] : [FormError("override", Reason.request)]
    }
}

/// Why a clinician overrides an alert or substitutes a medicine.
enum Reason {
    /// As for any line of a form.
    private static let charactersMax = 500
    static let rule = "one line of words, at most \(charactersMax) characters"
    static var request: String {
        localized("Give a reason: one line of words, at most \(charactersMax) characters.")
    }

    static func isValid(_ text: String) -> Bool {
        text.unicodeScalars.count <= charactersMax && text.contains(where: \.isLetter)
            && text.utf8.allSatisfy { $0 >= 0x20 }
    }

    /// Checks the texts of a request, by the names of their fields.
    static func require(_ texts: KeyValuePairs<String, String?>) throws {
        for case (let name, let text?) in texts where !isValid(text) {
            throw NodeError(.badRequest, "\(name) must be \(rule)")
        }
    }
}

extension FormValues {
    /// What was entered in `OpenAlerts.fields`, if that is a reason.
    var override: PrescriptionAPI.Override? {
        guard let reason = self["override"], Reason.isValid(reason) else { return nil }
        return self["alerts"].map { .init(reason: reason, alerts: $0) }
    }
}

extension SafetyAlert {
    /// The records that the alert is about. Whatever quotes it is as sensitive as they are.
    func sources(in index: RecordIndex) throws -> [FoundRecord] {
        try records.compactMap { try index.found(record: $0) }
    }
}

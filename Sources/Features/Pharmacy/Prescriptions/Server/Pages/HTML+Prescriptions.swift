import CairnKit
import Formulary
import PrescriptionsContract

/// Parts of the pages about prescriptions.
extension HTML {
    /// A list of terms; those without a value are left out.
    mutating func prescriptionFacts(_ list: [(String, String?)]) {
        facts(list, style: "facts rx-facts")
    }

    mutating func alert(_ sentence: String, style: String = "") {
        element("p", [("class", "alert rx-alert \(style)"), ("role", "alert")], sentence)
    }

    mutating func overrides(_ overrides: [AlertOverride]) {
        for override in overrides { alert(override.sentence, style: "override") }
    }

    /// A report in which an overridden alert appears once, with its reason.
    mutating func safetyReport(_ report: SafetyReport, with known: [AlertOverride]) {
        overrides(known.filter { !report.alerts.map(\.text).contains($0.alert) })
        safetyReport(report) { alert in
            known.first { $0.alert == alert.text }?.sentence ?? translated(alert.text)
        }
    }

    /// Names the pack on the counter, and how it differs from the prescription.
    mutating func supply(_ supply: Supply, for view: PrescriptionView) {
        guard let title = supply.title.map(translated) else {
            return alert(
                localized(
                    """
                    Not dispensed yet. Scan the pack or enter the product. If you go on without \
                    either, nothing is compared with the prescription, and the record says so.
                    """
                ),
                style: "incomplete")
        }
        guard supply.isSubstitute else {
            return alert(
                localized(
                    "Not dispensed yet. The pack is \(title). \(translated(supply.caveat ?? ""))"),
                style: "incomplete")
        }
        alert(
            localized("Not dispensed: \(translated(supply.mismatch(with: view))).") + " "
                + (view.order.allowsSubstitution
                    ? localized("The check below is of this pack.")
                    : localized("Substitution is not allowed.")))
    }

    /// What prescriber, patient and pharmacist all see.
    mutating func prescription(_ view: PrescriptionView) {
        terms(view, after: view.patientAndDose)
    }

    /// What a pharmacist reads first, above any alert.
    mutating func patientAndDose(_ view: PrescriptionView) {
        facts(view.patientAndDose, style: "facts rx-facts rx-lead")
    }

    /// A prescription on its paper, with what only the screen shows.
    mutating func prescription(_ medicine: PrescriptionSheet.Medicine, on sheet: PrescriptionSheet)
    {
        state(of: medicine.view)
        sheet.write([medicine], to: &self)
        prescriptionFacts(medicine.view.ledgerFacts)
    }

    /// The token as a QR code and as text.
    ///
    /// - Parameter isAlone: whether it is the only one on its page.
    mutating func prescriptionCode(_ token: String, for name: String? = nil, isAlone: Bool = true) {
        let attributes: [Attribute] = isAlone ? [("id", "token")] : []
        element("figure", [("class", "rx-code")]) { html in
            html.qrCode(token, label: localized("QR code of the prescription"))
            html.element("figcaption", [("class", "quiet")]) { html in
                html.text(name ?? "")
                html.element("code", attributes, token)
            }
        }
    }

    /// A prescription's state, quantities and prescriber.
    mutating func terms(_ view: PrescriptionView, after lead: [(String, String?)] = []) {
        let prescriber = Local.joined([translated(view.signature.name), view.issuerName])
        let origin: [(String, String?)] = [
            (localized("Date"), view.order.json["authoredOn"]?.string.map { Local.day($0) }),
            (localized("Prescriber"), prescriber),
        ]
        state(of: view)
        prescriptionFacts(lead + view.supplyFacts + origin + view.ledgerFacts)
    }

    private mutating func state(of view: PrescriptionView) {
        element("p", [("class", "verdict"), ("id", "rx-state")], view.state)
        let entry = view.entry
        guard entry.unconfirmed > 0 else { return }
        let sentence = localized(
            """
            Reserved for a pharmacy abroad: \(view.shown(entry.unconfirmed)). This counts as \
            dispensed unless that pharmacy's network releases it.
            """)
        alert(sentence, style: "incomplete")
    }
}

extension WirePrescriptionState {
    func left(in unit: String?) -> String {
        Amount(remaining).left(inSuppliesOf: Amount(terms.quantity), unit)
    }
}

extension Amount {
    /// This remainder as what is left of the current supply, and how many follow it.
    func left(inSuppliesOf supply: Amount, _ unit: String?) -> String {
        let repeats = thousandths > 0 ? (thousandths - 1) / max(supply.thousandths, 1) : 0
        let rest = Amount(thousandths - repeats * supply.thousandths).shown(unit)
        guard repeats > 0 else { return localized("\(rest) left") }
        let count = Int(clamping: repeats)
        return localized(
            "\(rest), then \(count) repeat", plural: "\(rest), then \(count) repeats", count: count)
    }
}

extension PrescriptionView {
    /// Its status, with what is left or why it has ended.
    var state: String {
        let detail: String? =
            status.isDispensable ? entry.left(in: order.unit) : ending.map(translated)
        return status.label(of: order) + (detail.map { ": " + $0 } ?? "")
    }

    var directions: String? { Regimen(order.json).label(atMs: Int64(clamping: nowMs)) }

    /// The quantity of one supply, the repeats and the validity.
    var supplyFacts: [(String, String?)] {
        let terms = entry.terms
        func day(_ ms: UInt64, written: String?) -> String {
            written.map { Local.day($0) } ?? Local.day(bound: Int64(clamping: ms))
        }
        let first = day(terms.fromMs, written: order.validity?.start)
        let last = day(terms.untilMs, written: order.validity?.end)
        let writtenMs = order.json["authoredOn"]?.string.flatMap(FHIRTime.range)?.highMs ?? 0
        let repeats =
            terms.repeats == 0 ? localized("None", context: "repeats") : "\(terms.repeats)"
        let from: String? = terms.fromMs > max(writtenMs, 0) ? first : nil
        let until = terms.untilMs == 0 ? localized("No end date") : last
        return [
            (localized("Quantity"), shown(terms.quantity)), (localized("Repeats"), repeats),
            (localized("Substitution"), order.allowsSubstitution ? nil : localized("Not allowed")),
            (localized("Valid from"), from),
            (localized("Valid until"), status.isOver && terms.untilMs == 0 ? nil : until),
        ]
    }

    fileprivate var ledgerFacts: [(String, String?)] {
        let signer =
            signature.isOwnKey
            ? localized("Verified: signed by the prescriber's own key")
            : localized("Verified: signed by \(issuerName) for the prescriber")
        return [
            (
                localized("Dispensed"),
                localized("\(Amount(entry.dispensed).shown()) of \(shown(entry.total))")
            ),
            (
                localized("Signature"),
                signature.isVerified
                    ? signer : localized("Not verified: \(issuerName) vouches for these details")
            ),
        ]
    }

    fileprivate var patientAndDose: [(String, String?)] {
        let born = birthDate.map { localized("born \(Local.date($0))") }
        return [
            (localized("Patient"), Local.joined([patientName, born].compactMap(\.self))),
            (localized("Directions"), directions),
        ]
    }
}

extension JSONView {
    /// Why a MedicationDispense is not of the prescribed medicine.
    var substitutionReason: String? { self["substitution"]?["reason"]?.first?.concept }

    /// The alerts that the pharmacist of a MedicationDispense overrode.
    var overrides: [AlertOverride] {
        references("detectedIssue").compactMap(contained).map(AlertOverride.init)
    }

    /// The pharmacy of a MedicationDispense.
    var pharmacyName: String? { items("performer").last?.reference("actor")?.display }

    private var dispenseBadge: String? {
        switch self["status"]?.string {
        case RecordStatus.enteredInError, "cancelled": localized("Undone")
        case "in-progress", "unknown": localized("Not confirmed by the pharmacy")
        default: nil
        }
    }

    /// A MedicationDispense as a line of a list.
    func dispenseItem(path: String?, badge: String? = nil, patient: String? = nil) -> WorkItem {
        let given = quantity("quantity")
        let details: [String?] = [
            patient, given?.digits.map { DosageText.quantity($0, given?.unitText) }, pharmacyName,
            self["whenHandedOver"]?.string.map { Local.day($0) },
            packs.lotNumbers.map { localized("lot \($0)") },
            substitutionReason.map { localized("substitute: \($0)") },
        ]
        return WorkItem(
            self["medicationCodeableConcept"]?.concept ?? localized("Medicine"), path: path,
            detail: Local.joined(details.compactMap { $0 }, separator: " · "),
            badge: badge ?? dispenseBadge,
            isUrgent: badge != nil)
    }
}

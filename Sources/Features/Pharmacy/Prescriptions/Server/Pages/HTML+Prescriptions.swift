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

    /// A prescription's state, quantities and prescriber.
    mutating func terms(_ view: PrescriptionView, after lead: [(String, String?)] = []) {
        let entry = view.entry
        let signature = view.signature
        func day(_ ms: UInt64) -> String? {
            ms == 0 ? nil : Local.day(bound: Int64(clamping: ms))
        }
        let written = view.order.json["authoredOn"]?.string
        let writtenMs = written.flatMap(FHIRTime.range)?.highMs ?? 0
        let left =
            view.status.isDispensable
            ? ": " + localized("\(view.shown(entry.remaining)) left")
            : view.ending.map { ": " + translated($0) } ?? ""
        element(
            "p", [("class", "verdict"), ("id", "rx-state")],
            view.status.label(of: view.order) + left)
        if entry.unconfirmed > 0 {
            let sentence = localized(
                """
                Reserved for a pharmacy abroad: \(view.shown(entry.unconfirmed)). This counts as \
                dispensed unless that pharmacy's network releases it.
                """)
            alert(sentence, style: "incomplete")
        }
        let signer =
            signature.isOwnKey
            ? localized("Verified: signed by the prescriber's own key")
            : localized("Verified: signed by \(view.issuerName) for the prescriber")
        let terms: [(String, String?)] = [
            (localized("Quantity"), view.shown(entry.terms.quantity)),
            (
                localized("Repeats"),
                entry.terms.repeats == 0
                    ? localized("None", context: "repeats") : "\(entry.terms.repeats)"
            ),
            (
                localized("Dispensed"),
                localized("\(Amount(entry.dispensed).shown()) of \(view.shown(entry.total))")
            ),
            (
                localized("Substitution"),
                view.order.allowsSubstitution ? nil : localized("Not allowed")
            ),
            (localized("Date"), written.map { Local.day($0) }),
            (
                localized("Valid from"),
                entry.terms.fromMs > writtenMs ? day(entry.terms.fromMs) : nil
            ),
            (localized("Valid until"), day(entry.terms.untilMs)),
            (localized("Prescriber"), Local.joined([translated(signature.name), view.issuerName])),
            (
                localized("Signature"),
                signature.isVerified
                    ? signer
                    : localized("Not verified: \(view.issuerName) vouches for these details")
            ),
        ]
        prescriptionFacts(lead + terms)
    }
}

extension PrescriptionView {
    fileprivate var patientAndDose: [(String, String?)] {
        let born = birthDate.map { localized("born \(Local.date($0))") }
        return [
            (localized("Patient"), Local.joined([patientName, born].compactMap(\.self))),
            (localized("Directions"), DosageText.shown(order.json)),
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

import CQREncode
import ConsoleKit
import FHIR
import Formulary
import PrescriptionsContract

/// Parts of the pages about prescriptions.
extension HTML {
    /// Light modules around a QR code, without which readers do not find it (ISO/IEC 18004).
    private static let quietZone = 4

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
        var report = report
        report.alerts = report.alerts.map { alert in
            let text = known.first { $0.alert == alert.text }?.sentence ?? alert.text
            return SafetyAlert(kind: alert.kind, severity: alert.severity, text: text)
        }
        safetyReport(report)
    }

    /// Names the pack on the counter, and how it differs from the prescription.
    mutating func supply(_ supply: Supply, for view: PrescriptionView) {
        guard let title = supply.title else {
            return alert(
                "Not dispensed yet. Scan the pack or enter the product. If you go on without "
                    + "either, nothing is compared with the prescription, and the record says so.",
                style: "incomplete")
        }
        guard supply.isSubstitute else {
            return alert(
                "Not dispensed yet. The pack is \(title). \(supply.caveat ?? "")",
                style: "incomplete")
        }
        alert(
            "Not dispensed: \(supply.mismatch(with: view)). "
                + (view.order.allowsSubstitution
                    ? "The check below is of this pack." : "Substitution is not allowed."))
    }

    /// What prescriber, patient and pharmacist all see.
    mutating func prescription(_ view: PrescriptionView) {
        let (entry, signature) = (view.entry, view.signature)
        func day(_ ms: UInt64) -> String? { ms == 0 ? nil : FHIRTime.day(Int64(clamping: ms)) }
        func joined(_ parts: String?...) -> String {
            parts.compactMap { $0 }.joined(separator: ", ")
        }
        let left =
            view.status.isDispensable
            ? ": \(view.words(entry.remaining)) left" : view.ending.map { ": \($0)" } ?? ""
        element("p", [("class", "verdict"), ("id", "rx-state")], view.status.label + left)
        let key =
            signature.isOwnKey
            ? "the prescriber's own key" : "\(view.issuerName) for the prescriber"
        prescriptionFacts([
            (
                "Patient",
                joined(view.patientName, view.birthDate.map { "born " + FHIRTime.words($0) })
            ),
            ("Directions", view.order.dosage), ("Quantity", view.words(entry.terms.quantity)),
            ("Repeats", entry.terms.repeats == 0 ? "None" : "\(entry.terms.repeats)"),
            ("Dispensed", "\(Amount(entry.dispensed)) of \(view.words(entry.total))"),
            ("Substitution", view.order.allowsSubstitution ? nil : "Not allowed"),
            ("Valid from", day(entry.terms.fromMs)), ("Valid until", day(entry.terms.untilMs)),
            ("Prescriber", joined(signature.name, view.issuerName)),
            (
                "Signature",
                signature.isVerified
                    ? "Verified: signed by \(key)"
                    : "Not verified: \(view.issuerName) vouches for these details"
            ),
        ])
    }

    /// A text as a QR code, dark on white in either colour scheme.
    mutating func qrCode(_ text: String) {
        guard let code = QRcode_encodeString(text, 0, QR_ECLEVEL_Q, QR_MODE_8, 1) else { return }
        defer { QRcode_free(code) }
        let (size, margin) = (Int(code.pointee.width), Self.quietZone)
        // The lowest bit of each module is its colour.
        let dark = UnsafeBufferPointer(start: code.pointee.data, count: size * size).enumerated()
            .filter { $0.element & 1 == 1 }
            .map { "M\($0.offset % size + margin) \($0.offset / size + margin)h1v1h-1z" }
        let side = size + 2 * margin
        let attributes: [Attribute] = [
            ("viewBox", "0 0 \(side) \(side)"), ("shape-rendering", "crispEdges"), ("role", "img"),
            ("aria-label", "QR code of the prescription"),
        ]
        element("svg", attributes) { html in
            html.element("path", [("fill", "#fff"), ("d", "M0 0h\(side)v\(side)H0z")], "")
            html.element("path", [("fill", "#000"), ("d", dark.joined())], "")
        }
    }
}

extension JSONView {
    /// A part of a MedicationDispense's pack, such as `lot`.
    func pack(_ part: String) -> String? {
        extensions("urn:cairn:pack").first?.extensions(part).first?["valueString"]?.string
    }

    /// Why a MedicationDispense is not of the prescribed medicine.
    var substitutionReason: String? { self["substitution"]?["reason"]?.first?.concept }

    /// The alerts that the pharmacist of a MedicationDispense overrode.
    var overrides: [AlertOverride] {
        references("detectedIssue").compactMap(contained).map(AlertOverride.init)
    }

    /// The pharmacy of a MedicationDispense.
    var pharmacyName: String? { items("performer").last?.reference("actor")?.display }

    /// A MedicationDispense as a line of a list.
    func dispenseItem(path: String?, badge: String? = nil, patient: String? = nil) -> WorkItem {
        let amount = [quantity("quantity")?.digits, quantity("quantity")?.unitText]
        let details: [String?] = [
            patient, amount.compactMap { $0 }.joined(separator: " "), pharmacyName,
            self["whenHandedOver"]?.string.flatMap { FHIRTime.range($0) }.map {
                FHIRTime.day($0.lowMs)
            },
            pack("lot").map { "lot \($0)" }, substitutionReason.map { "substitute: \($0)" },
        ]
        return WorkItem(
            self["medicationCodeableConcept"]?.concept ?? "Medicine", path: path,
            detail: details.compactMap { $0 }.joined(separator: " · "),
            badge: badge ?? (self["status"]?.string == "entered-in-error" ? "Undone" : nil),
            isUrgent: badge != nil)
    }
}

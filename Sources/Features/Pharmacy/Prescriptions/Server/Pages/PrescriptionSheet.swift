import CairnKit
import Formulary
import PrescriptionsContract

/// The paper for one patient's prescriptions. Alerts stay off it: they quote other records, and
/// anybody may carry it to a pharmacy.
struct PrescriptionSheet {
    /// A prescription that may go on paper.
    struct Medicine {
        let view: PrescriptionView
        let token: String
        let stored: StoredVersion
        /// Its sensitivity classes, which matter only beside other medicines.
        var classes: [String] = []

        /// The same for those that share a sheet. A prescriber signs only for their own, and a
        /// patient may want to take sensitive ones to another pharmacy.
        var sheetKey: [String] {
            ["\(view.signature.person)", view.signature.name] + classes
        }

        var day: String {
            view.order.json["authoredOn"]?.string.map { Local.day($0) }
                ?? Local.day(stored.row.lastUpdatedMs)
        }
    }

    private let letterhead: [String]
    private let name: String?
    private let patientFacts: [(String, String?)]

    /// - Parameter isOwn: whether this member prescribed. Its letterhead and its number for the
    ///   patient do not belong on another's prescription.
    init(for patient: StoredVersion, isOwn: Bool, _ handler: PrescriptionHandler) async throws {
        let reader = handler.reader
        var patient = patient
        if try patient.parsed().isReplaced,
            let survivor = try reader.combined(patient.row.record).patients.first,
            survivor.data.share == nil, try reader.authorize(.opening, survivor)
        {
            patient = try await reader.opened(survivor.row)
        }
        let person = try patient.parsed()
        let name = person["name"]?.humanName
        let today = Local.calendarDay(Instant.format(Int64(clamping: handler.ledger.nowMs)))
        let words = [name ?? localized("No name"), Person.line(person, today: today)]
        let weight = try await MedicationProfile.childWeight(of: patient, reader)
        self.name = name
        letterhead = try isOwn ? handler.handlers.letterhead() : []
        patientFacts = [
            (localized("Patient"), Local.joined(words.filter { !$0.isEmpty })),
            (localized("Patient number"), isOwn ? FindPage.number(person) : nil),
            (localized("Weight"), weight),
        ]
    }

    /// The medicines of each sheet, in their order.
    static func sheets(of medicines: [Medicine]) -> [[Medicine]] {
        var seen = Set<[String]>()
        return medicines.map(\.sheetKey).filter { seen.insert($0).inserted }.map { key in
            medicines.filter { $0.sheetKey == key }
        }
    }

    func write(_ medicines: [Medicine], to html: inout HTML) {
        for sheet in Self.sheets(of: medicines) {
            write(sheet: sheet, isAlone: medicines.count == 1, to: &html)
        }
    }

    private func write(sheet: [Medicine], isAlone: Bool, to html: inout HTML) {
        guard let first = sheet.first else { return }
        let day: String? = sheet.allSatisfy { $0.day == first.day } ? first.day : nil
        html.letter(localized("Prescription"), from: first.view.issuerName, letterhead: letterhead)
        { html in
            html.prescriptionFacts(patientFacts + [(localized("Date"), day)])
            for medicine in sheet {
                write(medicine, isDated: day == nil, isAlone: isAlone, to: &html)
            }
            html.paragraph(translated(first.view.signature.name), style: "signature")
            html.paragraph(
                localized("Show this code at any pharmacy of the network.") + " "
                    + localized("Anyone who has it can collect the medicine."), style: "quiet")
        }
    }

    private func write(_ medicine: Medicine, isDated: Bool, isAlone: Bool, to html: inout HTML) {
        let view = medicine.view
        let dispensed = view.entry.dispensed
        var facts: [(String, String?)] = [(localized("Directions"), view.directions)]
        facts += view.supplyFacts
        if isDated { facts.append((localized("Date"), medicine.day)) }
        if dispensed > 0 { facts.append((localized("Already dispensed"), view.shown(dispensed))) }
        html.element("div", [("class", "rx")]) { html in
            html.element("div", [("class", "rx-details")]) { html in
                html.element("h3", view.medicine)
                html.prescriptionFacts(facts)
            }
            // A long sheet runs on to a page without the heading.
            html.prescriptionCode(medicine.token, for: isAlone ? nil : name, isAlone: isAlone)
        }
    }
}

extension PrescriptionView {
    /// Whether the ledger would let a pharmacy dispense from it, now or from its first day.
    var isValid: Bool { status.isDispensable || status == .notYetValid }
}

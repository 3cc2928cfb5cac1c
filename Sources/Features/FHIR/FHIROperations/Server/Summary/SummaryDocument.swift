package import CairnKit

/// An entry's name, details, status, date and source, and its resource.
package typealias SummaryRow = (cells: [String], resource: JSONView)

/// Composes the document Bundle of an International Patient Summary (HL7 FHIR IPS 1.1).
struct SummaryDocument {
    private static let guide = "http://hl7.org/fhir/uv/ips"
    static let compositionProfile = guide + "/StructureDefinition/Composition-uv-ips"
    private static let emptyReasons = "http://terminology.hl7.org/CodeSystem/list-empty-reason"

    private static let withheld = "Records that this application may not read are withheld."

    private let patient: Record
    let records: [Record]
    private let byReference: [String: Record]
    private let organisms: [String: String]
    private let base: String
    private let time: String
    /// A sentence for each reason why records are missing.
    private let missing: [String]
    /// Members' names by `Record.custodian`; empty if everything is this member's.
    var sources: [Identifier?: String] = [:]
    /// Medicines that a clinician has reported as stopped.
    var reportedStopped: Set<Identifier> = []
    /// Each listed medicine's directions at this time.
    var dosages: [Identifier: String] = [:]
    /// A sentence for each order not to give a medicine. As an entry it would be read as one to
    /// give it.
    var prohibitions: [String] = []
    private var sections: [JSONObject] = []
    /// IPS 1.1 does not allow empty sections, so the Bundle then claims no profile.
    private var hasEmptySections = false
    /// The cells of each section's narrative.
    private(set) var tables: [(title: String, rows: [SummaryRow])] = []
    /// Records that another one contradicts.
    private(set) var disputed: Set<Identifier> = []
    /// Entries that exist in this document alone.
    private var composed: [JSONObject] = []

    /// - Parameter records: all stored resources of the document, the patient included.
    init(
        patient: Record, records: [Record], base: String, timeMs: Int64, cultures: Cultures,
        missing: [String]
    ) {
        self.missing = missing
        self.patient = patient
        self.records = records
        self.base = base
        byReference = Dictionary(records.map { ($0.row.reference, $0) }) { first, _ in first }
        organisms = cultures.organisms(among: byReference.mapValues(\.resource))
        time = Instant.format(timeMs)
    }

    /// - Parameter isLimited: whether an application's scopes may leave out some of its records.
    mutating func add(
        _ section: SummarySection, _ rows: [VersionRow], conflicts: [[VersionRow]], isLimited: Bool
    ) {
        var listed = rows.compactMap { byReference[$0.reference] }
        let used = Set(listed.compactMap { $0.resource.reference("device")?.literal })
        listed.removeAll { used.contains($0.row.reference) }
        var entries = listed.map { $0.row.type == "Device" ? compose(use(of: $0)) : link($0) }
        disputed.formUnion(conflicts.joined().map(\.record))
        let items = listed.map {
            SummaryNarrative.Item(
                resource: $0.resource, source: sources[$0.custodian],
                isDisputed: disputed.contains($0.row.record),
                isReportedStopped: reportedStopped.contains($0.row.record),
                organism: organisms[$0.row.reference], gap: $0.gap,
                dosage: dosages[$0.row.record])
        }
        let cells = items.map { SummaryNarrative.cells(of: $0) { byReference[$0]?.resource } }
        let warnings = section.types.contains("MedicationRequest") ? prohibitions : []
        var text = SummaryNarrative.table(
            cells, hasSources: items.contains { $0.source != nil },
            notes: warnings + missing + (isLimited ? [Self.withheld] : []))
        var reason: JSONObject?
        if listed.isEmpty, isLimited {
            text = SummaryNarrative.paragraph(Self.withheld)
            hasEmptySections = true
            reason = Self.concept(Self.emptyReasons, "withheld", "Information Withheld")
        } else if listed.isEmpty {
            guard let absence = section.absence else { return }
            let gap = missing.isEmpty ? nil : "Unavailable. " + missing.joined(separator: " ")
            entries = [compose(statement(of: absence, gap: gap))]
            text = SummaryNarrative.paragraph(
                (warnings + [gap ?? absence.display]).joined(separator: " "))
        }
        tables.append((section.title, zip(cells, items).map { ($0, $1.resource) }))
        sections.append(
            JSONObject([
                "title": section.title, "code": Self.concept("http://loinc.org", section.loinc),
                "text": text, "entry": entries, "emptyReason": reason,
            ]))
    }

    mutating func json() -> [UInt8] {
        let software = JSONObject(["name": "Cairn", "type": "manufacturer-name"])
        let author = compose(JSONObject(["resourceType": "Device", "deviceName": [software]]))
        let remark =
            "Patient summary generated from stored records at \(time), not reviewed by a clinician."
            + missing.map { " \($0)" }.joined()
        let composition = JSONObject([
            "resourceType": "Composition", "text": SummaryNarrative.paragraph(remark),
            "status": "final", "type": Self.concept("http://loinc.org", "60591-5"),
            "subject": link(patient), "date": time, "author": [author],
            "title": "International Patient Summary", "section": sections,
        ])
        let first = JSONObject(["fullUrl": RandomUUID.urn(), "resource": composition])
        let stored = records.map {
            let entry = SummaryEntry.completing($0.resource, patient: link(patient))
            return JSONObject(["fullUrl": url($0), "resource": entry])
        }
        let meta = JSONObject(["profile": [Self.guide + "/StructureDefinition/Bundle-uv-ips"]])
        return JSONObject([
            "resourceType": "Bundle", "meta": hasEmptySections ? nil : meta,
            "identifier": JSONObject.identifier("urn:ietf:rfc:3986", RandomUUID.urn()),
            "type": "document", "timestamp": time, "entry": [first] + stored + composed,
        ]).bytes
    }

    private func url(_ record: Record) -> String { "\(base)/\(record.row.reference)" }

    /// Absolute, because a relative reference does not resolve in an entry named by a URN.
    private func link(_ record: Record) -> JSONObject { .reference(url(record)) }

    /// Adds an entry; gives the reference to it.
    private mutating func compose(_ resource: JSONObject) -> JSONObject {
        let urn = RandomUUID.urn()
        composed.append(JSONObject(["fullUrl": urn, "resource": resource]))
        return .reference(urn)
    }

    /// A DeviceUseStatement for a Device. The section takes such statements, but many systems only
    /// set the Device's patient.
    private func use(of device: Record) -> JSONObject {
        JSONObject([
            "resourceType": "DeviceUseStatement", "status": "active", "subject": link(patient),
            "_timingDateTime": SummaryEntry.unknown, "device": link(device),
        ])
    }

    /// - Parameter gap: why records may be missing. IPS forbids `emptyReason` in these sections.
    private func statement(of absence: SummarySection.Absence, gap: String?) -> JSONObject {
        let system = Self.guide + "/CodeSystem/absent-unknown-uv-ips"
        var codings = [JSONObject.coding(system, absence.code, absence.display)]
        if gap != nil { codings.append(.coding(Self.emptyReasons, "unavailable", "Unavailable")) }
        let code = JSONObject(["coding": codings, "text": gap])
        guard absence.type != "MedicationStatement" else {
            return JSONObject([
                "resourceType": absence.type, "status": "unknown",
                "medicationCodeableConcept": code, "subject": link(patient),
                "_effectiveDateTime": SummaryEntry.unknown,
            ])
        }
        let isCondition = absence.type == "Condition"
        let statuses =
            "http://terminology.hl7.org/CodeSystem/\(absence.type.lowercased())-clinical"
        return JSONObject([
            "resourceType": absence.type, "clinicalStatus": Self.concept(statuses, "active"),
            "code": code, isCondition ? "subject" : "patient": link(patient),
        ])
    }

    private static func concept(
        _ system: String, _ code: String, _ display: String? = nil
    ) -> JSONObject {
        JSONObject(["coding": [JSONObject.coding(system, code, display)]])
    }
}

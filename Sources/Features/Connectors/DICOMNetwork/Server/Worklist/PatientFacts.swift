import CairnKit
import Imaging
import ImagingParser

/// What a worklist item tells of the patient's visit and state (PS3.3 sections C.2.4 and C.3).
struct PatientFacts {
    private typealias Record = (found: FoundRecord, json: JSONView)

    /// The records that it has used. Whoever sends the item MUST `note` them.
    private(set) var sources: [FoundRecord]
    private let order: JSONView
    private let classes: Set<String>
    private let subjects: [Identifier]
    private let reader: RecordReader

    private static let ofVisit: Set<DICOMTag> = [.admissionID, .location, .referrer]
    static let tags = ofVisit.union([.alerts, .allergies, .pregnancy, .weight, .height])
    /// Doses are calculated from a weight, so an older measurement is left out.
    private static let measurementAgeMax = Duration.days(90)
    /// The length of the type `LO`.
    private static let valueLengthMax = 64

    private var nowMs: Int64 { Int64(clamping: reader.records.clock()) }

    init(_ order: JSONView, _ found: FoundRecord, _ patient: FoundRecord, _ reader: RecordReader)
        throws
    {
        self.order = order
        self.reader = reader
        sources = [found, patient]
        classes = Set(found.data.sensitivity.codes)
        subjects = try reader.combined(patient.row.record).subjects
    }

    /// Reads only what a scanner asks for.
    mutating func add(_ wanted: Set<DICOMTag>, to item: inout TextDataSet) async throws {
        if !wanted.isDisjoint(with: Self.ofVisit) { try await addVisit(to: &item) }
        if wanted.contains(.alerts) {
            let active = [Self.codes("status", ["active"])]
            let flags = try await records("Flag").filter {
                $0.json["status"]?.string == "active"
                    && $0.json.period("period")?.endMs ?? .max >= nowMs
            }
            let devices = try await records(
                "Device", [.any(active + [.missing(parameter: "status", true)])])
            let notes = order.items("note").compactMap { $0["text"]?.string }
            item.attributes[.alerts] = Self.list(notes + names(flags + devices))
        }
        if wanted.contains(.allergies) {
            let allergies = try await records("AllergyIntolerance")
            item.attributes[.allergies] = Self.list(
                names(allergies.filter { ClinicalState.isCurrent(allergy: $0.json) }))
        }
        // Never report "not pregnant": no record proves that for today.
        if wanted.contains(.pregnancy), try await isPregnant() { item.set(.pregnancy, .us, "3") }
        for (tag, codes, unit) in [
            (DICOMTag.weight, BodySize.weightCodes, "kg"),
            (.height, ["8302-2", "3137-7"], "m"),
        ]
        where wanted.contains(tag) {
            item.set(tag, .ds, try await measurement(codes, in: unit))
        }
    }

    private mutating func addVisit(to item: inout TextDataSet) async throws {
        let current = try await records(
            "Encounter", [Self.codes("status", ["arrived", "triaged", "in-progress"])])
        var visit = current.count == 1 ? current[0] : nil
        var stay = visit
        if let id = order.reference("encounter")?.id(ofType: "Encounter") {
            visit = try await records("Encounter", [.fhirId(anyOf: [id])]).first
            if let visit, !["finished", "cancelled"].contains(visit.json["status"]?.string) {
                stay = visit
            }
        }
        sources += [visit?.found, stay?.found].compactMap { $0 }
        let numbers = visit?.json.identifiers.filter { $0.use != "old" } ?? []
        item.set(
            .admissionID, .lo,
            (numbers.first { $0.json.codes("type").contains("VN") } ?? numbers.first)?.value)
        let place = stay?.json.items("location").last {
            [nil, "active"].contains($0["status"]?.string)
                && $0.period("period")?.contains(nowMs) ?? true
        }?.reference("location")
        let ward = try await target(place)?["name"]?.string ?? place?.display
        item.set(
            .location, .lo,
            ward ?? order.extensions("urn:cairn:patient-location").first?["valueString"]?.string)
        let doctor = visit?.json.items("participant").first { $0.codes("type").contains("REF") }?
            .reference("individual")
        let known = try await target(doctor)?.currentName ?? doctor?.receivedName
        let name = order.extensions("urn:cairn:referring-doctor").first?["valueHumanName"] ?? known
        if let name = name?.dicomName ?? doctor?.display { item.set(.referrer, .pn, name) }
    }

    private mutating func isPregnant() async throws -> Bool {
        // HL7 table 0009. Another order may be the only record that says so.
        let since = nowMs - Pregnancy.lastsMs
        let recent = IndexClause.lastUpdated(anyOf: [
            DateMatch(.greaterOrEqual, lowMs: since, highMs: since)
        ])
        let stated = try await records(
            "ServiceRequest", [recent, Self.codes("status", ["active", "on-hold", "completed"])]
        )
        .sorted { $0.found.row.lastUpdatedMs > $1.found.row.lastUpdatedMs }
        .map {
            (
                $0.found,
                $0.json.extensions("urn:cairn:ambulatory-status").map {
                    $0["valueString"]?.string?.uppercased()
                }
            )
        }
        .filter { !$1.isEmpty }
        let deciding = stated.filter { $0.0.row == sources[0].row } + stated.prefix(1)
        if let (found, _) = deciding.first(where: { $1.contains("B6") }) {
            sources.append(found)
            return true
        }
        for visit in try await records(
            "Encounter",
            [
                recent, Self.codes("special-arrangement", ["B6"]),
                Self.codes("status", ["planned", "arrived", "in-progress"]),
            ])
        {
            sources.append(visit.found)
            return true
        }
        let tests = IndexClause.any([
            Self.codes("code", Pregnancy.observationCodes),
            .text(parameter: "code:text", anyOf: ["pregnancy"]),
        ])
        let all =
            try await records("Condition") + records("Observation", [tests]) + records("Procedure")
        guard let place = Pregnancy.evidence(in: all.map(\.json), nowMs: nowMs) else {
            return false
        }
        sources.append(all[place].found)
        return true
    }

    /// The newest, if it is recent or came with the order.
    private mutating func measurement(_ codes: [String], in unit: String) async throws -> String? {
        let attached = order.references("supportingInfo").map(\.literal)
        let newest = try reader.find(
            "Observation",
            [.subject(anyOf: subjects), Self.codes("code", codes)]
                + IndexClause.counted("Observation"),
            limit: .max
        )
        .max { ($0.data.dataMs, $0.row.lastUpdatedMs) < ($1.data.dataMs, $1.row.lastUpdatedMs) }
        guard let newest,
            attached.contains(newest.row.reference)
                || newest.data.dataMs > nowMs - Self.measurementAgeMax.signedMs,
            let quantity = try await open(newest).quantity("valueQuantity"),
            quantity.comparator == nil
        else { return nil }
        let pound = 0.45359237
        let factors =
            unit == "kg"
            ? [
                "kg": 1, "g": 0.001, "[lb_av]": pound, "lb": pound, "lbs": pound,
                "[oz_av]": pound / 16,
            ]
            : ["m": 1, "cm": 0.01, "[in_i]": 0.0254, "in": 0.0254]
        guard let factor = factors[(quantity.code ?? quantity.unit ?? "").lowercased()],
            let value = quantity.value,
            (0.1..<1_000).contains(value * factor)
        else { return nil }
        sources.append(newest)
        return "\((value * factor * 1_000).rounded() / 1_000)".replacing(/\.0$/, with: "")
    }

    /// Scanners copy these names into images, so records more sensitive than the order are left
    /// out.
    private mutating func names(_ records: [Record]) -> [String] {
        sources += records.map(\.found)
        return records.map { found, json in
            let name =
                (json["code"] ?? json["type"])?.concept
                ?? json.items("deviceName").first?["name"]?.string
            return (classes.isSuperset(of: found.data.sensitivity.codes) ? name : nil)
                ?? "See the chart"
        }
    }

    /// The patient's records that the reader may see, without those entered in error.
    private func records(_ type: String, _ clauses: [IndexClause] = []) async throws -> [Record] {
        var all: [Record] = []
        for found in try reader.find(type, [.subject(anyOf: subjects)] + clauses, limit: .max) {
            all.append((found, try await open(found)))
        }
        return all.filter { ClinicalState.voidCode(of: $0.json) == nil }
    }

    private func target(_ reference: ReferenceView?) async throws -> JSONView? {
        guard case .relative(let type, let id, _)? = reference?.target,
            ["Location", "Practitioner"].contains(type),
            let found = try reader.referenced(type: type, id: id)
        else { return nil }
        return try await open(found)
    }

    private func open(_ found: FoundRecord) async throws -> JSONView {
        try await reader.records.open(found.row, for: .decided, isDecided: true).parsed()
    }

    private static func codes(_ parameter: String, _ codes: [String]) -> IndexClause {
        .token(parameter: parameter, anyOf: codes.map { .anySystem(code: $0) })
    }

    /// A long text continues in the next value, since its end may be what matters.
    private static func list(_ texts: [String]) -> TextDataSet.Attribute {
        var values = [String]()
        var seen = Set<String>()
        for text in texts where seen.insert(text).inserted {
            var rest = text.unicodeScalars[...]
            while !rest.isEmpty {
                var line = rest.prefix(valueLengthMax)
                if line.endIndex < rest.endIndex, let blank = line.dropFirst().lastIndex(of: " ") {
                    line = line[..<blank]
                }
                values.append(TextDataSet([(.alerts, .lo, String(line))])[.alerts] ?? "")
                rest = rest[line.endIndex...].drop { $0 == " " }
            }
        }
        return .init(.lo, values)
    }
}

extension DICOMTag {
    static let height: Self = 0x0010_1020
    static let weight: Self = 0x0010_1030
    static let alerts: Self = 0x0010_2000
    static let allergies: Self = 0x0010_2110
    static let pregnancy: Self = 0x0010_21c0
    static let admissionID: Self = 0x0038_0010
    static let location: Self = 0x0038_0300
}

extension ReferenceView {
    /// The HumanName behind its display, if it came from HL7 v2.
    var receivedName: JSONView? { json.extensions("urn:cairn:hl7v2:name").first?["valueHumanName"] }
}

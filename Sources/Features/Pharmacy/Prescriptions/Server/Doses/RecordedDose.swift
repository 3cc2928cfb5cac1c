package import CairnKit
import Formulary

/// What the round needs of a MedicationAdministration.
package struct RecordedDose: Sendable {
    /// What became of the prescription under which it was recorded.
    enum Origin {
        /// It still has doses of its own to come.
        case running
        case former
        /// It names none, or one of another member.
        case outside
    }

    static let type = "MedicationAdministration"
    /// The statuses of a dose that was given, withheld or refused.
    private static let statuses = ["completed", "in-progress", "not-done", "stopped"]

    package let found: FoundRecord
    package let atMs: Int64
    package let wasGiven: Bool
    package let name, amount, reason: String?
    /// The reference of its prescription.
    let request: String?
    let origin: Origin
    let ingredients: Set<String>

    /// Whether it is this member's own, and has no sensitivity label.
    var isOrdinary: Bool { found.data.share == nil && found.data.sensitivity.isEmpty }

    /// Matches all that were recorded for a person.
    static func clauses(_ subjects: [Identifier]) -> [IndexClause] {
        [.subject(anyOf: subjects), .status(statuses)]
    }

    /// Those of some doses that were opened, the newest first.
    static func all(
        _ found: [FoundRecord], opened: [StoredVersion], in list: MedicationList,
        _ access: AccessControl
    ) async throws -> [RecordedDose] {
        let byRecord = Dictionary(opened.map { ($0.row.record, $0) }) { first, _ in first }
        let orders = Dictionary(grouping: list.current + list.past) { $0.stored.row.reference }
        let running = list.current.filter { !$0.wardRegimen().isSingle }.map(\.stored.row.reference)
        var names = IngredientNames(access)
        var all = [RecordedDose]()
        for found in found {
            guard let stored = byRecord[found.row.record] else { continue }
            let json = try stored.parsed()
            let request = json.reference("request")?.literal
            let order = request.flatMap { orders[$0]?.first }
            var ingredients = try await names.ingredients(of: stored, json)
            if let order {
                ingredients.formUnion(try await names.ingredients(of: order.stored, order.json))
            }
            let isOutside = request == nil || found.data.share != nil
            all.append(
                RecordedDose(
                    found: found, atMs: json.statedStartMs ?? stored.row.lastUpdatedMs,
                    wasGiven: json["status"]?.string != "not-done",
                    name: Reading(resource: json).name, amount: json["dosage"]?["text"]?.filled,
                    reason: json["statusReason"]?.first?.concept, request: request,
                    origin: isOutside
                        ? .outside : running.contains(request ?? "") ? .running : .former,
                    ingredients: ingredients))
        }
        return all.sorted { $0.atMs > $1.atMs }
    }

    /// All of a person's, whoever may read them. Nothing is audited.
    static func all(of subjects: [Identifier], in list: MedicationList, _ access: AccessControl)
        async throws -> [RecordedDose]
    {
        let found = try access.records.index.matching(Self.type, clauses(subjects))
        let opened = try await access.records.open(found.map(\.row), for: .rule, isDecided: true)
        return try await all(found, opened: opened, in: list, access)
    }
}

/// Looks up the ingredients of each medicine once.
struct IngredientNames {
    private static let elements = ["medicationCodeableConcept", "medicationReference", "contained"]

    private let access: AccessControl
    private var known = [[UInt8]: Set<String>]()

    init(_ access: AccessControl) { self.access = access }

    /// Of a prescription or a dose.
    mutating func ingredients(of stored: StoredVersion, _ json: JSONView) async throws
        -> Set<String>
    {
        let key: [UInt8] = Self.elements.compactMap { json[$0] }.flatMap { Array($0.rawBytes) }
        if let names = known[key] { return names }
        let named = try await access.records.medicine(of: stored).map {
            ProposedMedicine(text: $0.name)
        }
        let names = try (named ?? ProposedMedicine(resource: json)).ingredients(access.services)
        known[key] = names
        return names
    }
}

extension JSONView {
    /// When a dose was given, or a prescription written.
    var statedStartMs: Int64? { clinicalDate?.start.flatMap(FHIRTime.range)?.lowMs }
}

extension MedicationList {
    /// A list that knows the doses of this member's courses, so that a completed one is past.
    ///
    /// - Parameter sinceMs: with this, it has the past, and the doses of what has run out since.
    package static func withDoses(
        of patient: Identifier, in reader: RecordReader, sinceMs: Int64? = nil
    ) async throws -> MedicationList {
        var list = try await MedicationList(of: patient, in: reader, withPast: sinceMs != nil)
        let firstMs: Int64 = sinceMs ?? .max
        let ended = list.past.filter { ($0.endMs ?? .min) >= firstMs }
        let subjects = try reader.combined(patient).subjects
        for entry in list.current + ended {
            let row = entry.stored.row
            guard row.type == "MedicationRequest", entry.stored.sidecar.origin == nil,
                entry.json["status"]?.string == "active", entry.state != .prohibited
            else { continue }
            let regimen = entry.wardRegimen()
            guard regimen.endMs != nil || regimen.hasPhases || regimen.isSingle else { continue }
            let request = ReferenceMatch(type: row.type, id: row.fhirID)
            let clauses: [IndexClause] = [
                .subject(anyOf: subjects), .status(["completed"]),
                .reference(parameter: "request", anyOf: [request]),
            ]
            let found = try reader.find(RecordedDose.type, clauses, limit: .max)
            let opened = try await reader.opened(all: found)
            let given = try opened.map { dose -> Regimen.Dose in
                Regimen.Dose(atMs: try dose.parsed().statedStartMs ?? dose.row.lastUpdatedMs)
            }
            list.note(given, of: row.record, regimen: regimen)
        }
        return list
    }
}

extension MedicationEntry {
    /// Its regimen, with what the formulary reads in its directions.
    func wardRegimen(in zone: Local.Zone? = Local.zone) -> Regimen {
        let medicine = ProposedMedicine(resource: json)
        let words = Regimen.Words(
            frequency: medicine.frequency, isAsNeeded: medicine.isAsNeeded,
            isSingle: medicine.isSingle)
        return regimen(zone: zone, words: words)
    }
}

package import CairnKit

/// Alarms and early-warning scores on the home page and the chart.
extension OrderHandler {
    /// Names the patient and the value only to somebody who may read them.
    func line(of alarm: Alarm) async throws -> WorkItem {
        let isTreating = caller.roles.contains(where: Permissions.treating.contains)
        let part = isTreating ? try await readableParts([alarm.found]).first : nil
        var detail = [try await patient(part?.patientID).map(OrderHandler.label), part?.finding]
        if part != nil { detail.append(try alarm.set?.score(for: reader)) }
        for doctor in alarm.doctors.sorted() { detail.append(try await name(ofPerson: doctor)) }
        if alarm.doctors.isEmpty { detail.append("No responsible doctor") }
        detail.append(age(Int64(clamping: alarm.sinceMs)))
        return WorkItem(
            part?.title ?? "Critical result", path: part?.path,
            detail: detail.compactMap(\.self).joined(separator: " · "), badge: "Not acknowledged",
            isUrgent: true)
    }

    /// Says nothing of the result. It names the patient to a clinician who may read the Patient,
    /// and to a privacy officer.
    func line(of item: WithheldResults.Item) async throws -> WorkItem {
        var name: String?
        let rows = try item.found.data.subject.map {
            try records.index.records(ofSubject: $0, type: "Patient")
        }
        if let row = rows?.first(where: { !$0.deleted }) {
            if caller.roles.contains(where: OrdersFeature.acknowledging.contains) {
                name = try await patient(row.fhirID).map(OrderHandler.label)
            }
            if name == nil, caller.holds(.privacyOfficer) {
                name = try await handlers.tracedPatients([row], call).first?.name
            }
        }
        let detail = [
            name ?? "A privacy officer can name the patient", age(Int64(clamping: item.sinceMs)),
            "A doctor must break the glass, or a privacy officer must lift the restriction",
        ]
        return WorkItem(
            "Critical result that no doctor may read", path: nil,
            detail: detail.joined(separator: " · "), badge: "Not acknowledged", isUrgent: true)
    }

    /// A patient's latest score, and their critical sets that await a doctor.
    func earlyWarnings(of patient: StoredVersion) async throws -> [WorkItem] {
        let subject = try records.index.found(record: patient.row.record)?.data.subject
        let sets = try await node.criticalResults.vitalSets(of: subject)
        var items = [WorkItem]()
        for (place, set) in sets.reversed().enumerated() {
            let score = try set.score(for: reader)
            let isPending = !set.pending.isEmpty
            guard isPending || place == 0 && score != nil,
                let part = try await readableParts(isPending ? [set.pending[0]] : set.records).first
            else { continue }
            items.append(
                WorkItem(
                    score ?? localized("Vital signs"), path: part.path, detail: age(set.takenMs),
                    badge: isPending ? localized("Critical") : nil, isUrgent: isPending))
        }
        return items
    }

    func readableParts(_ found: [FoundRecord]) async throws -> [ResultPart] {
        let noted = try found.filter { try reader.mayRead($0) && reader.authorize(.opening, $0) }
        return try await reader.access.parts(reader.readable(noted.map(\.row)).versions)
    }
}

/// The early-warning score of a patient's latest vital signs.
package struct TriageScore {
    /// In words; a child has no total.
    package let text: String
    package let isUrgent: Bool
    package let takenMs: Int64

    /// `nil` unless the caller may read all of a set taken since `sinceMs`. The read is audited.
    package init?(of subject: Identifier?, sinceMs: Int64, _ context: RouteContext) async throws {
        let reader = try context.reader
        let sets = try await context.node.criticalResults.vitalSets(of: subject).filter {
            try $0.takenMs >= sinceMs && $0.records.allSatisfy(reader.mayRead)
        }
        // A later set with only a temperature does not supersede an earlier urgent blood pressure.
        let urgent = sets.last { set in
            (set.isUrgent || !set.pending.isEmpty)
                && !sets.contains {
                    $0.takenMs > set.takenMs && Set($0.points.keys).isSuperset(of: set.points.keys)
                }
        }
        guard let set = urgent ?? sets.last,
            try set.records.allSatisfy({ try reader.authorize(.opening, $0) })
        else { return nil }
        isUrgent = urgent != nil
        takenMs = set.takenMs
        text = try (isUrgent ? "Urgent: " : "") + (set.score(for: reader) ?? "Measured, no score")
    }
}

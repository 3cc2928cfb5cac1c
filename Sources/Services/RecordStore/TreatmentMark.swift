import CivilTime
package import FHIR
package import LedgerCore
import NodeSupport
package import SearchIndex

/// Internal index entries for treatment relationships, from this member's visits, episodes,
/// appointments, care teams and orders. Each entry holds the patient, the end, the start and one
/// `CareParticipant`.
package enum TreatmentMark {
    fileprivate static let parameter = "cairn-treats"
    fileprivate static let types = CareParticipant.places.keys.sorted()

    /// Statuses and intents that establish no treatment.
    private static let void: Set<String> = [
        "cancelled", "draft", RecordStatus.enteredInError, "noshow", "option", "plan", "proposal",
        "proposed", "revoked",
    ]
    private static let over: Set<String> = ["completed", "finished", "fulfilled", "inactive"]
    /// Statuses of appointments that are not booked yet.
    private static let unbooked: Set<String> = ["pending", "waitlist"]
    /// A prescriber answers for a prescription while it has one of these statuses, for a year at
    /// most, since nobody closes old ones.
    private static let running: Set<String> = ["active", "on-hold"]
    private static let prescriptionMs = Duration.days(365).signedMs

    /// Entries for a resource that establishes treatment.
    ///
    /// - Parameter writtenMs: used as the end if it is finished but states no end.
    static func entries(
        of resource: JSONView, about patient: Identifier?, writtenMs: Int64
    ) -> [SearchEntry] {
        guard let patient, let type = resource["resourceType"]?.string,
            let places = CareParticipant.places[type]
        else { return [] }
        let status = resource["status"]?.string ?? ""
        guard !void.contains(status), !void.contains(resource["intent"]?.string ?? ""),
            type != "Appointment" || !unbooked.contains(status),
            !resource.isNegated
        else { return [] }
        let period = resource["period"] ?? resource
        // An order is a point in time; an appointment is prepared on the day before.
        let earlyMs = type == "Appointment" ? Duration.days(1).signedMs : 0
        let end = period["end"] ?? resource["authoredOn"]
        let due = resource["occurrenceDateTime"] ?? resource["occurrencePeriod"]?["end"]
        let startMs = (period["start"]?.string.flatMap { FHIRTime.range($0)?.lowMs } ?? 0) - earlyMs
        let isOver = type.hasSuffix("Request") || over.contains(status)
        let statedMs = end?.string.flatMap { FHIRTime.range($0)?.highMs }
        let isRunning = type == "MedicationRequest" && running.contains(status)
        let endMs = max(
            (statedMs ?? (isOver ? writtenMs : .max)) + (isRunning ? prescriptionMs : 0),
            due?.string.flatMap { FHIRTime.range($0)?.highMs } ?? 0)
        let all = CareParticipant.all(in: resource, places).map { (name: $0.text, untilMs: $1) }
        return all.sorted { $0.name < $1.name }.map { name, untilMs in
            let end = TimeText.text(min(endMs, untilMs))
            let code = "\(patient)/\(end)/\(TimeText.text(startMs))/\(name)"
            return SearchEntry(parameter, .token(system: nil, code: code))
        }
    }

    /// Whom a resource names as treating a patient at a moment or later.
    package static func treating(
        by resource: JSONView, _ patient: Identifier, writtenMs: Int64, fromMs: Int64
    ) -> [CareParticipant] {
        entries(of: resource, about: patient, writtenMs: writtenMs).compactMap { entry in
            guard case .token(_, let code) = entry.value, let row = read(code), row.endMs >= fromMs
            else { return nil }
            return row.who
        }
    }

    /// Whom a record's entries name, each with the end.
    static func participants(in entries: [SearchEntry]) -> [(who: CareParticipant, endMs: Int64)] {
        entries.compactMap { entry in
            guard entry.parameter == parameter, case .token(_, let code) = entry.value else {
                return nil
            }
            return read(code).map { ($0.who, $0.endMs) }
        }
    }

    /// Whether a record that names nobody, or the member as a whole, is for all staff. A
    /// prescription, a laboratory or imaging order, and an order or plan that names nobody are only
    /// for their author.
    static func isForAllStaff(_ type: String, _ entries: [SearchEntry]) -> Bool {
        if ["Appointment", "Encounter"].contains(type) { return true }
        let departments = ["108252007", "363679005", "LAB", "RAD", "imaging", "laboratory"]
        let isNarrow = entries.contains { entry in
            guard case .token(_, let code) = entry.value else { return false }
            return entry.parameter == "category"
                ? type == "ServiceRequest" && departments.contains(code)
                : entry.parameter == parameter && read(code)?.who == .anybody
        }
        return !isNarrow && type != "MedicationRequest"
    }

    /// Decodes an entry's period and participant.
    fileprivate static func read(
        _ code: String
    ) -> (startMs: Int64, endMs: Int64, who: CareParticipant)? {
        let parts = code.split(separator: "/", maxSplits: 3)
        guard parts.count == 4, let endMs = Int64(parts[1], radix: 16),
            let startMs = Int64(parts[2], radix: 16)
        else { return nil }
        return (startMs, endMs, CareParticipant(text: String(parts[3])))
    }
}

/// An internal index entry on a PractitionerRole that has a practitioner, even an unresolvable one.
/// Without it, the record would mean all holders of the role.
enum HolderMark {
    private static let parameter = "cairn-holder"

    static func entries(of resource: JSONView) -> [SearchEntry] {
        guard resource["resourceType"]?.string == "PractitionerRole",
            resource["practitioner"] != nil
        else { return [] }
        return [SearchEntry(parameter, .token(system: nil, code: "named"))]
    }

    /// Whether it has a practitioner. Older index rows have only the reference.
    fileprivate static func isNamed(in entries: [SearchEntry]) -> Bool {
        entries.contains { $0.parameter == parameter || $0.parameter == "practitioner" }
    }
}

extension RecordIndex {
    /// The transaction that shows a staff member treating a patient at a given time, if any.
    ///
    /// - Parameters:
    ///   - roles: the person's roles, for participants given only as a role.
    ///   - afterMs: how long a relationship counts after its end.
    ///   - isNamed: ignore relationships with all staff or a whole Organization.
    package func treatment(
        of patient: Identifier, by person: Identifier, holding roles: [String] = [], atMs ms: Int64,
        afterMs: Int64, isNamed: Bool = false
    ) throws -> Digest? {
        let rows = try ask {
            // A prefix range: "0" follows "/" in ASCII.
            try $0.codes(
                from: "\(patient)/\(TimeText.text(ms - afterMs))", below: "\(patient)0",
                of: TreatmentMark.parameter, types: TreatmentMark.types)
        }
        for (code, record) in rows {
            guard let (startMs, _, who) = TreatmentMark.read(code), startMs <= ms,
                !isNamed || who.isNamed,
                try isMeant(person, holding: roles, by: who, atMs: ms, afterMs: afterMs),
                try who.isNamed || isForAllStaff(record, or: person)
            else { continue }
            return try places(of: record).first?.place.transaction
        }
        return nil
    }

    /// Whether a record that names nobody in particular is for all staff, or is this person's.
    private func isForAllStaff(_ record: Identifier, or person: Identifier) throws -> Bool {
        guard let row = try current(record: record) else { return false }
        let entries = try ask { try $0.entries(record) }
        return TreatmentMark.isForAllStaff(row.type, entries)
            || RoleMark.isWritten(by: person, entries)
    }

    /// Whether a record with these index entries names a person as treating its patient.
    package func names(_ person: Identifier, in entries: [SearchEntry], atMs ms: Int64) throws
        -> Bool
    {
        try entries.contains { entry in
            guard entry.parameter == TreatmentMark.parameter,
                case .token(_, let code) = entry.value,
                let who = TreatmentMark.read(code)?.who, who.isNamed
            else { return false }
            return try isMeant(person, by: who, atMs: ms)
        }
    }

    /// Who treats a patient at or after a given time, with the end and the source record.
    /// Prescriptions are excluded: a pharmacy gets the prescription and needs no history.
    package func treating(
        _ patient: Identifier, fromMs ms: Int64
    ) throws -> [(who: CareParticipant, endMs: Int64, record: Identifier)] {
        let rows = try ask {
            try $0.codes(
                from: "\(patient)/\(TimeText.text(ms))", below: "\(patient)0",
                of: TreatmentMark.parameter,
                types: TreatmentMark.types.filter { $0 != "MedicationRequest" })
        }
        return rows.compactMap { code, record in
            guard let read = TreatmentMark.read(code) else { return nil }
            return (read.who, read.endMs, record)
        }
    }

    /// Whether a participant denotes this person.
    ///
    /// - Parameter afterMs: how long a PractitionerRole counts after its end.
    package func isMeant(
        _ person: Identifier, holding roles: [String] = [], by who: CareParticipant, atMs ms: Int64,
        afterMs: Int64 = 0
    ) throws -> Bool {
        switch who {
        case .anybody: return true
        case .person(let named): return named == "\(person)"
        case .role(let role, let place):
            guard roles.contains(role) else { return false }
            let organization = try place.flatMap { try current(type: "Organization", fhirID: $0) }
            return try organization.map(isHere) ?? true
        case .record(let type, let id):
            // Another member's copy cannot say who works here.
            guard let found = try found(type: type, fhirID: id), !found.row.deleted,
                found.data.share == nil
            else { return false }
            let row = found.row
            switch type {
            case "CareTeam": return try isMember(person, ofTeam: row.record, atMs: ms)
            case "Organization": return try isHere(row)
            default:
                guard try roleEndMs(row) >= ms - afterMs else { return false }
                let people = try people(behind: row.reference)
                guard people.isEmpty, type == "PractitionerRole" else {
                    return people.contains(person)
                }
                let alone = try rolesAlone(of: row)
                return alone.place == member && alone.roles.contains(where: roles.contains)
            }
        }
    }

    /// Whether an Organization is local, such as a ward or this member, and not another member.
    private func isHere(_ organization: VersionRow) throws -> Bool {
        try self.member(behind: organization).map { $0 == member } ?? true
    }

    /// The roles of a PractitionerRole that names nobody, and the member where they are held.
    package func rolesAlone(of row: VersionRow) throws -> (roles: [String], place: Identifier) {
        let entries = try ask { try $0.entries(row.record) }
        guard !HolderMark.isNamed(in: entries) else { return ([], member) }
        var place: Identifier = member
        for entry in entries where entry.parameter == "organization" {
            guard case .reference("Organization"?, let id) = entry.value,
                let organization = try current(type: "Organization", fhirID: id)
            else { continue }
            place = try self.member(behind: organization) ?? place
        }
        let roles = entries.compactMap { entry -> String? in
            guard entry.parameter == "role", case .token(let system, let code) = entry.value else {
                return nil
            }
            return CareParticipant.ledgerRole(system, code)
        }
        return (roles, place)
    }

    /// When a PractitionerRole ends; `.max` if it has no end, or for another type. Staff who change
    /// wards are still referenced by their old role.
    package func roleEndMs(_ row: VersionRow) throws -> Int64 {
        guard row.type == "PractitionerRole" else { return .max }
        var endMs = Int64.max
        for entry in try ask({ try $0.entries(row.record) }) {
            switch (entry.parameter, entry.value) {
            case ("date", .date(_, let highMs, _)): endMs = min(endMs, highMs)
            // Inactive since an unknown time, so use the last update.
            case ("active", .token(_, "false")): endMs = min(endMs, row.lastUpdatedMs)
            default: continue
            }
        }
        return endMs
    }

    /// The people behind a reference at a given time; none for a role that has ended.
    package func people(behind reference: String, atMs ms: Int64) throws -> [Identifier] {
        guard case .relative(let type, let id, _) = ReferenceTarget(reference),
            let row = try current(type: type, fhirID: id), try roleEndMs(row) >= ms
        else { return [] }
        return try people(behind: reference)
    }

    /// The people on the ledger behind a Practitioner or PractitionerRole, normally at most one.
    /// None for another member's copy, which could name anybody who works here.
    package func people(behind reference: String) throws -> [Identifier] {
        guard case .relative(let type, let id, _) = ReferenceTarget(reference),
            ["Practitioner", "PractitionerRole"].contains(type),
            let found = try found(type: type, fhirID: id), !found.row.deleted,
            found.data.share == nil
        else { return [] }
        return try ask { try $0.entries(found.row.record) }.flatMap { entry -> [Identifier] in
            switch (entry.parameter, entry.value) {
            case ("identifier", .token(let system, let code))
            where system == Records.personSystem && type == "Practitioner":
                return Identifier(hex: code).map { [$0] } ?? []
            case ("practitioner", .reference("Practitioner"?, let id)):
                return try people(behind: "Practitioner/\(id)")
            default: return []
            }
        }
    }
}

import CivilTime
package import LedgerCore
import SearchIndex

/// What an Encounter's index entries say about when and where it takes place.
struct VisitTerms {
    private(set) var status = ""
    private(set) var isStay = false
    /// The ids of the Locations that it names.
    private(set) var locations: [String] = []
    private var period: (startMs: Int64, endMs: Int64)?
    private let writtenMs: Int64

    fileprivate static let open = ["arrived", "in-progress", "onleave", "triaged"]
    private static let stays: Set = ["ACUTE", "EMER", "IMP", "NONAC", "OBSENC", "SS"]

    init(_ row: VersionRow, _ entries: [SearchEntry]) {
        writtenMs = row.lastUpdatedMs
        for entry in entries {
            switch (entry.parameter, entry.value) {
            case ("status", .token(_, let code)): status = code
            case ("class", .token(_, let code)): isStay = Self.stays.contains(code)
            case ("date", .date(let lowMs, let highMs, _)): period = (lowMs, highMs)
            case ("location", .reference(_, let id)): locations.append(id)
            default: continue
            }
        }
    }

    fileprivate var startMs: Int64 { period?.startMs ?? writtenMs }

    /// The time from which it counts for one more day; `nil` if it never counts.
    var lastMs: Int64? {
        let isOpen = Self.open.contains(status)
        guard isOpen || status == "finished" && period != nil else { return nil }
        // A finished visit that states no end is not taken to have lasted until it was written.
        let latestMs = writtenMs + Duration.days(365).signedMs
        let statedEndMs = period.flatMap { $0.endMs > latestMs ? nil : $0.endMs }
        return isStay ? statedEndMs ?? (isOpen ? period?.endMs ?? .max : startMs) : startMs
    }
}

/// A visit that is under way: a stay until a day after its end, any other for a day from its start.
package struct CurrentVisit {
    package let row: VersionRow
    /// Whether it is an inpatient stay or an emergency visit.
    package let isStay: Bool
    package let locations: [String]

    /// How long a visit counts after its `VisitTerms.lastMs`.
    package static let afterMs = Duration.days(1).signedMs

    fileprivate init?(_ row: VersionRow, _ entries: [SearchEntry], atMs ms: Int64) {
        let terms = VisitTerms(row, entries)
        guard let lastMs = terms.lastMs, lastMs >= ms - Self.afterMs,
            terms.startMs <= ms + Duration.hours(1).signedMs
        else { return nil }
        self.row = row
        isStay = terms.isStay
        locations = terms.locations
    }
}

/// Staff who treat a patient without being named: those on duty for a visit or an order.
extension RecordIndex {
    /// Rooms, wards and buildings above a bed.
    private static let locationLevelsMax = 8

    /// The types of the active orders that each role carries out.
    package static let orderTypes: [Role: String] = [
        .laboratoryTechnician: "ServiceRequest", .pharmacist: "MedicationRequest",
        .radiographer: "ServiceRequest",
    ]

    /// A patient's visits at this member that are under way.
    package func currentVisits(of patient: Identifier, atMs ms: Int64) throws -> [CurrentVisit] {
        let sinceMs = ms - CurrentVisit.afterMs
        let recent = DateMatch(.greaterOrEqual, lowMs: sinceMs, highMs: sinceMs)
        let state = IndexClause.any([
            Self.status(VisitTerms.open),
            // The index seeks the first of these, and most visits are finished.
            .all([.date(parameter: "date", anyOf: [recent]), Self.status(["finished"])]),
        ])
        return try own("Encounter", [.subject(anyOf: [patient]), state]).compactMap { row in
            CurrentVisit(row, try ask { try $0.entries(row.record) }, atMs: ms)
        }
    }

    /// The transaction of the visit or order by which a person is on duty for a patient.
    ///
    /// - Parameter visits: her `currentVisits`, if they are at hand.
    package func duty(
        for patient: Identifier, of person: Identifier, holding roles: [Role], atMs ms: Int64,
        during visits: [CurrentVisit]? = nil
    ) throws -> Digest? {
        var source = try (visits ?? currentVisits(of: patient, atMs: ms)).first {
            try isOnDuty(person, holding: roles, in: $0, atMs: ms)
        }?.row
        for type in Set(roles.compactMap { Self.orderTypes[$0] }).sorted() where source == nil {
            // Also another member's order, whose results are filed under its copy of the patient.
            let clauses = [.subject(anyOf: [patient]), Self.status(["active"])]
            source = try rows(IndexQuery(type: type, clauses: clauses, limit: 1), in: .whole)
                .first?.row
        }
        return try source.flatMap { try places(of: $0.record).first?.place.transaction }
    }

    /// The transaction of a visit at a place to which the person is assigned.
    package func assignment(among visits: [CurrentVisit], of person: Identifier, atMs ms: Int64)
        throws -> Digest?
    {
        try visits.first { try staff(of: $0, atMs: ms).contains(person) }
            .flatMap { try places(of: $0.row.record).first?.place.transaction }
    }

    /// The transaction of a Patient that has a person as its general practitioner, or that they
    /// wrote within `afterMs`.
    ///
    /// - Parameter isNamed: only the former counts.
    package func registration(
        of patient: Identifier, with person: Identifier, atMs ms: Int64, afterMs: Int64,
        isNamed: Bool
    ) throws -> Digest? {
        let row = try records(ofSubject: patient, type: "Patient").first { row in
            let entries = try ask { try $0.entries(row.record) }
            if !isNamed, row.lastUpdatedMs >= ms - afterMs, RoleMark.isWritten(by: person, entries)
            {
                return true
            }
            return try entries.contains { entry in
                switch (entry.parameter, entry.value) {
                case ("general-practitioner", .reference(let type?, let id)):
                    try type != "Organization"
                        && isMeant(person, by: .record(type: type, id: id), atMs: ms)
                case ("general-practitioner:identifier", .token(Records.personSystem, let id)):
                    id == "\(person)"
                default: false
                }
            }
        }
        return try row.flatMap { try places(of: $0.record).first?.place.transaction }
    }

    /// Doctors and nurses are on duty where they are assigned, if anybody is assigned there. An
    /// outpatient is otherwise no concern of doctors whom the visit does not name.
    private func isOnDuty(
        _ person: Identifier, holding roles: [Role], in visit: CurrentVisit, atMs ms: Int64
    ) throws -> Bool {
        guard roles.contains(.nurse) || roles.contains(.practitioner) else { return true }
        let assigned = try staff(of: visit, atMs: ms)
        return assigned.isEmpty ? visit.isStay || roles.contains(.nurse) : assigned.contains(person)
    }

    /// The people whose PractitionerRole names a place of the visit, or one that it is part of.
    package func staff(of visit: CurrentVisit, atMs ms: Int64) throws -> Set<Identifier> {
        let assignments = try assignments(at: places(around: visit.locations))
        return Set(try assignments.flatMap { try people(behind: $0.reference, atMs: ms) })
    }

    /// The ids of some Locations, and of those that they are part of.
    package func places(around locations: [String]) throws -> [String] {
        var places = Set(locations)
        var level = locations
        for _ in 0..<Self.locationLevelsMax {
            level = try level.compactMap { try current(type: "Location", fhirID: $0) }
                .flatMap { try references("partof", of: $0.record).map(\.id) }
                .filter { places.insert($0).inserted }
        }
        return places.sorted()
    }

    /// This member's PractitionerRoles that name one of these Locations, also ended ones.
    package func assignments(at places: [String]) throws -> [VersionRow] {
        guard !places.isEmpty else { return [] }
        let targets = places.map { ReferenceMatch(type: "Location", id: $0) }
        return try own("PractitionerRole", [.reference(parameter: "location", anyOf: targets)])
    }

    private func own(_ type: String, _ clauses: [IndexClause]) throws -> [VersionRow] {
        let query = IndexQuery(type: type, clauses: clauses + [CopyMark.absent], limit: .max)
        return try rows(query, in: .whole).map(\.row)
    }

    private static func status(_ codes: [String]) -> IndexClause {
        .token(parameter: "status", anyOf: codes.map(TokenMatch.anySystem))
    }
}

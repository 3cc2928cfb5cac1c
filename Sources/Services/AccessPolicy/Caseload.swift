import Contracts
import LedgerCore
import RecordStore
import SearchIndex

/// Finds a person's patients from the person's side, so that a search need not judge all others.
///
/// It grants nothing: `AccessControl.treatment` still decides about each patient. It may therefore
/// find too many, but MUST find each patient whom that accepts, as `CaseloadTests` checks.
struct Caseload {
    private let index: RecordIndex
    private let caller: AccessCaller
    private let nowMs: Int64
    /// The earliest end of a relationship that still counts.
    private let sinceMs: Int64

    /// With more patients than this, judging a search's matches in order fills a page sooner.
    static let patientsMax = 10_000
    /// References in one query.
    private static let targetsMax = 1_000

    init(of caller: AccessCaller, _ access: AccessControl) throws {
        index = access.records.index
        self.caller = caller
        nowMs = Int64(clamping: access.clock())
        sinceMs = nowMs - Int64(clamping: try access.treatmentMs)
    }

    /// Matches what the person wrote lately.
    var ownEntries: IndexClause {
        TeamMark.isWritten(by: caller.person, sinceMs: sinceMs, nowMs: nowMs)
    }

    /// The patients whom this member's records may tie to the person. Above `limit`, some may be
    /// missing.
    func patients(atMost limit: Int) throws -> Set<Identifier> {
        let standing = try standing()
        var names: [CareParticipant] = [.anybody, .person("\(caller.person)")]
        names += caller.roleNames.map { .role($0) }
        names += standing.map { .record(type: $0.type, id: $0.fhirID) }
        var patients: Set<Identifier> = []
        for name in names where patients.count <= limit {
            let listed = try index.patients(
                under: .participant(name), fromMs: sinceMs, atMost: limit)
            patients.formUnion(listed.map(\.subject))
        }
        guard patients.count <= limit else { return patients }
        patients.formUnion(try visiting(Set(standing.map(\.record))))
        let registered = [ownEntries, isPerson("general-practitioner:identifier")]
        for clause in registered + naming(standing, in: "general-practitioner") {
            try addSubjects(of: "Patient", clause, to: &patients, atMost: limit)
        }
        let isActive = IndexClause.token(parameter: "status", anyOf: [.anySystem(code: "active")])
        for type in Set(caller.roles.compactMap { RecordIndex.orderTypes[$0] }) {
            try addSubjects(of: type, isActive, to: &patients, atMost: limit)
        }
        return patients
    }

    /// The Practitioners, PractitionerRoles and CareTeams that may stand for the person.
    func standing() throws -> [VersionRow] {
        let practitioners = try rows("Practitioner", [isPerson("identifier")])
        let held = try rows("PractitionerRole", naming(practitioners, in: "practitioner"))
        let alone = try rows("PractitionerRole", [.missing(parameter: "practitioner", true)])
            .filter {
                try index.rolesAlone(of: $0).roles.contains(where: caller.roleNames.contains)
            }
        let teams = try rows("CareTeam", naming(practitioners + held, in: "participant"))
        return practitioners + held + alone + teams
    }

    /// The patients of the visits under way, less those for which other doctors and nurses are on
    /// duty.
    ///
    /// - Parameter own: the records that stand for the person.
    private func visiting(_ own: Set<Identifier>) throws -> [Identifier] {
        let isNurse = caller.roles.contains(.nurse)
        let hasWards = isNurse || caller.roles.contains(.practitioner)
        var wards = Wards(index: index, own: own, nowMs: nowMs)
        return try [true, false].flatMap { isStay in
            let visits = try index.patients(
                under: .visit(isStay: isStay), fromMs: nowMs - CurrentVisit.afterMs)
            return try visits.filter { visit in
                guard hasWards else { return true }
                let staffing = try visit.place.map { try wards.staffing(around: $0) } ?? .nobody
                return staffing == .own || staffing == .nobody && (isStay || isNurse)
            }.map(\.subject)
        }
    }

    private func isPerson(_ parameter: String) -> IndexClause {
        let id = "\(caller.person)"
        return .token(
            parameter: parameter, anyOf: [id, id.uppercased()].map(TokenMatch.anySystem))
    }

    /// Clauses that together match the records that refer to one of these.
    private func naming(_ rows: [VersionRow], in parameter: String) -> [IndexClause] {
        stride(from: 0, to: rows.count, by: Self.targetsMax).map { start in
            let targets = rows[start...].prefix(Self.targetsMax).map {
                ReferenceMatch(type: $0.type, id: $0.fhirID)
            }
            return .reference(parameter: parameter, anyOf: targets)
        }
    }

    /// The records that match one of the clauses.
    private func rows(_ type: String, _ clauses: [IndexClause]) throws -> [VersionRow] {
        try clauses.flatMap { clause in
            try index.rows(IndexQuery(type: type, clauses: [clause], limit: .max), in: .whole)
        }.map(\.row)
    }

    /// Adds the patients of the matches; it stops once there are more than `limit`.
    private func addSubjects(
        of type: String, _ clause: IndexClause, to subjects: inout Set<Identifier>,
        atMost limit: Int
    ) throws {
        var query = IndexQuery(type: type, clauses: [clause], limit: IndexLimits.pageRowsMax)
        while subjects.count <= limit {
            let page = try index.ask { try $0.find(query) }
            subjects.formUnion(page.rows.compactMap(\.subject))
            guard let next = page.next else { return }
            query.cursor = next
        }
    }
}

/// Who is assigned to which place, looked up once for each.
private struct Wards {
    enum Staffing: Comparable { case nobody, others, own }

    let index: RecordIndex
    /// The records that stand for the person who asks.
    let own: Set<Identifier>
    let nowMs: Int64
    var direct: [String: Staffing] = [:]
    var inherited: [String: Staffing] = [:]

    /// Of a Location together with those that it is part of.
    mutating func staffing(around location: String) throws -> Staffing {
        if let known = inherited[location] { return known }
        var found = Staffing.nobody
        for place in try index.places(around: [location]) {
            let here = try direct[place] ?? staffing(at: place)
            direct[place] = here
            found = max(found, here)
        }
        inherited[location] = found
        return found
    }

    private func staffing(at place: String) throws -> Staffing {
        let roles = try index.assignments(at: [place])
        func isHeld(_ role: VersionRow) throws -> Bool {
            try !index.people(behind: role.reference, atMs: nowMs).isEmpty
        }
        if try roles.contains(where: { try own.contains($0.record) && isHeld($0) }) { return .own }
        return try roles.contains(where: isHeld) ? .others : .nobody
    }
}

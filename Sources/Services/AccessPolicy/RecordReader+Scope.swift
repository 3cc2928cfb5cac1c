import AccessAudit
import Contracts
import FHIR
import Identity
import LedgerCore
package import RecordStore
package import SearchIndex
import Synchronization

extension RecordReader {
    /// Patients about whom access is decided for a total that nobody asked for: four default pages.
    private static let countedPatientsMax = 200

    /// What of the index the caller may know of: a filter by patient and label, which a query
    /// applies to its rows. It decides once for each patient, label and type, and about single
    /// records only where a rule tells them apart.
    package var scope: IndexScope {
        guard !seesAll else { return .whole }
        let filter = LabelFilter()
        var scope = judging(filter)
        scope.exceptions = { subject, type in
            let ordinary = LabelFilter.Key(subject: subject, type: type, sensitivity: 0)
            // The intake queue's items follow other records, whatever their label.
            guard type != "Task", filter.verdicts.withLock({ $0[ordinary] }) == .all(true),
                try records.index.hasSeries(of: type, about: [subject])
            else { return nil }
            return try records.index.labelledRecords(ofSubject: subject, types: [type])
        }
        guard environment.needsRelationship || isLimitedByRole else { return scope }
        scope.countedPatientsMax = Self.countedPatientsMax
        scope.bound = { query in try listing(for: query, filter) }
        return scope
    }

    private func listing(for query: IndexQuery, _ filter: LabelFilter) throws -> IndexScope.Listing?
    {
        guard !query.clauses.contains(where: \.isOfFew) else {
            guard isOnlyClerk, rolesExclude(query.type) else { return nil }
            let ownEntries: IndexScope.Listing = { _ in
                guard let named = try subjects(of: query),
                    let clause = try clerksBound(on: query.type, about: named)
                else { return nil }
                return IndexScope.Reach(clause)
            }
            return ownEntries
        }
        guard canListReach else { return nil }
        let beyondRoles: IndexScope.Listing = { _ in
            try filter.reach(.beyondRoles) {
                try reach(of: [], and: TeamMark.isWritten(by: caller.person))
            }
        }
        if rolesExclude(query.type) { return beyondRoles }
        guard environment.needsRelationship, try isLimitedToTeam(query.type) else { return nil }
        let team: IndexScope.Listing = { patientsMax in
            try filter.reach(.team(patientsMax: patientsMax)) { try teamReach(atMost: patientsMax) }
        }
        return team
    }

    /// Whether the caller reads a type's records only for the patients whom they treat.
    package func isLimitedToTeam(_ type: String) throws -> Bool {
        guard caller.member == access.member, caller.isStaff, PatientCompartment.includes(type)
        else { return false }
        let ordinary = AccessedData(record: caller.person, type: type, subject: nil, dataMs: 0)
        return try policy(for: ordinary, .read).needsRelationship
    }

    /// At least all that a member of a treating team may read, or else some of their patients.
    private func teamReach(atMost patientsMax: Int) throws -> IndexScope.Reach? {
        let limit = min(patientsMax, Caseload.patientsMax)
        let caseload = try Caseload(of: caller, access)
        var patients = try caseload.patients(atMost: limit)
        guard patients.count <= limit else {
            let some = Array(patients.prefix(limit))
            return IndexScope.Reach(.subject(anyOf: some), isComplete: false)
        }
        patients.formUnion(access.openings.subjects(of: caller.person))
        patients.formUnion(access.waitingWork.subjects)
        return try reach(of: patients, and: caseload.ownEntries)
    }

    private var canListReach: Bool {
        // An earlier release's entries have no `TeamMark`.
        granted.isEmpty && !access.opens(to: caller.person)
            && records.index.reindexing.state.upgrade == nil
    }

    /// Matches these patients' records, the caller's entries, and all that rules open to them;
    /// `nil` where that is too much.
    private func reach(of treated: Set<Identifier>, and ownEntries: IndexClause) throws
        -> IndexScope.Reach?
    {
        var patients = treated.union(try access.rules.subjects(openTo: caller.person))
        patients.formUnion(try ownSubjects())
        guard patients.count <= Caseload.patientsMax else { return nil }
        if linkSource != nil {
            patients.formUnion(try patients.flatMap { try records.index.merged(with: $0) })
        }
        return IndexScope.Reach(
            .any([.subject(anyOf: Array(patients)), ownEntries, TeamMark.isUnbound]))
    }

    private func judging(_ filter: LabelFilter) -> IndexScope {
        IndexScope { row in
            let found = try records.index.found(row)
            let label = LabelFilter.Key(
                subject: row.subject, type: row.type, sensitivity: found.data.sensitivity.bits)
            // Copies depend on their shares, and files on the records that reference them.
            let isLabelled =
                found.data.share == nil && row.type != "Binary" && found.row.followedUp == nil
                && !((mayHide || hidesUnknown) && found.isUnfiled)
            let known = isLabelled ? filter.verdicts.withLock { $0[label] } : .byRecord
            if known == .all(true) { return true }
            let isOwn = try known != .byRecord && isOwnEntry(found.row)
            if known == .all(false), !isOwn { return false }
            let decision = try judge(found, .read).decision
            let isPermitted = decision.isPermitted
            // An own entry says nothing about others, unless its author treats the patient.
            if known == nil, !isOwn || isPermitted && decision.step == .relationship {
                let isByRecord = try tellsRecordsApart(like: found.data)
                filter.keep(isByRecord ? .byRecord : .all(isPermitted), for: label)
            }
            return isPermitted
        }
    }

    /// Whether the caller may read each of this member's records with the same patient, type and
    /// label, unless the patient objects to its source.
    package func mayReadAll(like found: FoundRecord) throws -> Bool {
        try !tellsApartWithoutSources(like: found.data) && !isOwnEntry(found.row) && mayRead(found)
    }

    /// Whether the caller may read each of this member's ordinary records of the same type, whoever
    /// its patient is. `false` wherever that takes a decision for each.
    package func mayReadAllOrdinary(like found: FoundRecord) throws -> Bool {
        guard !environment.needsRelationship, !access.rules.mayForbid, request.unseen.isEmpty,
            request.caller.scope == nil, found.data.subject != nil, found.data.share == nil,
            found.data.sensitivity.isEmpty, try !tellsRecordsApart(like: found.data)
        else { return false }
        let decision = try judge(found, .read).decision
        return decision.isPermitted && decision.step == .ownCare
    }

    /// Whether records of one patient, type and label may be decided differently.
    private func tellsRecordsApart(like data: AccessedData) throws -> Bool {
        try mayFollowSources(data) || tellsApartWithoutSources(like: data)
    }

    private func tellsApartWithoutSources(like data: AccessedData) throws -> Bool {
        if maySupport(data) { return true }
        if data.subject.flatMap({ request.unseen[$0] }) != nil { return true }
        if access.rules.mayForbid, JointRecord.parameters[data.type] != nil { return true }
        if data.sensitivity.isForbidden(by: environment.restricted) { return true }
        if environment.needsNaming, !data.sensitivity.isEmpty { return true }
        if isLimitedByRole, !RoleLimits.isAlwaysWithin(data, caller) { return true }
        if request.caller.scope?.grants.contains(where: { $0.query != nil }) == true { return true }
        let others = try objectingSubjects(linkedTo: data) + mergedSubjects(with: data)
        return try ([data.subject] + others).contains { subject in
            try access.rules(about: subject, for: caller, since: moment, granted: granted)
                .contains(where: \.tellsRecordsApart)
        }
    }
}

/// The decisions of one scope.
private final class LabelFilter: Sendable {
    struct Key: Hashable {
        let subject: Identifier?
        let type: String
        let sensitivity: UInt32
    }

    enum Verdict: Equatable {
        case all(Bool)
        case byRecord
    }

    enum Bound: Hashable {
        case team(patientsMax: Int)
        case beyondRoles
    }

    /// Some 10 MB.
    private static let verdictsMax = 200_000

    let verdicts = Mutex<[Key: Verdict]>([:])
    private let bounds = Mutex<[Bound: IndexScope.Reach?]>([:])

    /// Works out a bound once, when a query first needs it.
    func reach(_ kind: Bound, _ find: () throws -> IndexScope.Reach?) rethrows -> IndexScope.Reach?
    {
        if let known = bounds.withLock({ $0[kind] }) { return known }
        let found = try find()
        bounds.withLock { $0[kind] = .some(found) }
        return found
    }

    func keep(_ verdict: Verdict, for key: Key) {
        verdicts.withLock { verdicts in
            if verdicts.count >= Self.verdictsMax { verdicts.removeAll(keepingCapacity: true) }
            verdicts[key] = verdict
        }
    }
}

extension AccessRule {
    /// Whether it names records, their contexts or their time.
    fileprivate var tellsRecordsApart: Bool {
        !records.isEmpty || !contexts.isEmpty
            || ([provision] + exceptions).contains {
                !$0.records.isEmpty || !$0.contexts.isEmpty || $0.dataFromMs != .min
                    || $0.dataUntilMs != .max
            }
    }
}

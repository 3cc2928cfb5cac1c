import CairnKit
import Consent
import Erasure
import FoundationEssentials

/// Lets those read a patient's records who treat them at another member: whom visits, appointments,
/// episodes, care teams and referrals of this one name there. Only in networks where whoever treats
/// a patient reads their records.
///
/// Each gets it once for a patient, however many records name them, and loses it some days after
/// the last of these has ended. The ledger has no end of it, which the next visit would move: this
/// node ends it.
final class Relationships: Sendable {
    /// Who treats a patient at another member.
    private struct Party: Hashable {
        let member: Identifier
        /// A person or a role there, or anybody.
        let who: CareParticipant
    }
    /// By what they do.
    private struct Ground {
        var untilMs: UInt64 = 0
        var records: [Identifier] = []
    }
    private let access: AccessControl
    private let records: Records
    private let eraser: Eraser
    private let bases: RecordBases
    /// When patients are looked at next; `nil` until somebody looks.
    private let due = Mutex<[Identifier: UInt64]?>(nil)
    /// The Patient records under which others may have something, by subject: the index does not
    /// know one that was erased alone.
    private let named = Mutex<[Identifier: Set<Identifier>]>([:])
    private let startMs: Int64

    /// Who is in a care team, and how long a treatment counts, changes without news of a patient.
    private static let recheckMs = Duration.days(1).ms
    /// SNOMED CT's "Patient referral", as a ServiceRequest's category.
    private static let referral = "3457005"

    init(_ access: AccessControl, _ eraser: Eraser, _ bases: RecordBases) {
        self.access = access
        self.eraser = eraser
        self.bases = bases
        records = access.records
        startMs = Int64(clamping: Orders.startMs(eraser.engine))
    }

    private var ledger: LedgerState { records.state }

    /// Opens and ends what is to be since the last time. What fails keeps nothing else back, and is
    /// tried again.
    func carry() async throws {
        guard try access.environment().model == .relationship,
            try ContractVersions.isActive(
                Contracts.Name.basis.rawValue, Contracts.version, ledger.overlay),
            // Earlier programs did not note who has left, or declined, nor whose a role is.
            try records.index.hasAllMarks
        else { return }
        let news = records.committer.indexer.changes.takeTreated()
        var all: [Identifier: UInt64]
        if let known = due.withLock({ $0 }) { all = known } else { all = try await first() }
        for patient in news { all[patient] = 0 }
        due.withLock { [all] in $0 = all }
        // By a wrong clock nobody loses anything.
        let now = eraser.engine.certainMs(access.clock())
        var problem: (any Error)?
        for (patient, dueMs) in all where dueMs <= now {
            guard !Task.isCancelled else { return }
            do {
                let next = try await look(at: patient, atMs: now)
                due.withLock { $0?[patient] = next }
            } catch { problem = problem ?? error }
            // After a start there may be many, and other work has this thread, too.
            await Task.yield()
        }
        if let problem { throw problem }
    }

    /// Patients to look at after a start: of whom others have something already, and those about
    /// whom something was written lately. It ends what was opened after the backup from which this
    /// node came: nobody knows any more whose records that is about, nor who objects to it.
    private func first() async throws -> [Identifier: UInt64] {
        var patients: Set<Identifier> = []
        var lost: [Digest] = []
        try ledger.bases(of: eraser.identity.member) { id, basis in
            guard isOpened(basis) else { return }
            guard let patient = try inForce(id)?.patient else {
                // It may have ended meanwhile.
                if try ledger.basis(id).map(isOpened) == true { lost.append(id) }
                return
            }
            guard let subject = try records.subject(ofPatient: patient) else { return }
            patients.insert(subject)
            named.withLock { _ = $0[subject, default: []].insert(patient) }
        }
        for id in lost { try await eraser.end(id, because: "terms-lost") }
        for type in CareParticipant.places.keys {
            var query = IndexQuery(
                type: type, sort: .lastUpdatedDescending, limit: IndexLimits.pageRowsMax)
            repeat {
                let page = try records.index.ask { try $0.find(query) }
                let recent = page.rows.prefix { $0.lastUpdatedMs >= startMs }
                patients.formUnion(recent.compactMap(\.subject))
                query.cursor = recent.count == page.rows.count ? page.next : nil
            } while query.cursor != nil
        }
        return Dictionary(uniqueKeysWithValues: patients.map { ($0, 0) })
    }

    /// Opens and ends what others have of a patient's records.
    ///
    /// - Returns: when to look again, though nothing is written; `nil` where there is no need.
    private func look(at subject: Identifier, atMs now: UInt64) async throws -> UInt64? {
        let treating = try treating(subject, atMs: now)
        let permitted = try treating.filter { party, _ in
            try !access.rules.objections(
                of: subject, to: party.member, for: RecordBases.purposes
            ).contains { $0.isInForce(atMs: now) && $0.isToAll(for: RecordBases.purposes) }
        }
        // Of somebody on a monitor there are a million others.
        let patients = try records.index.records(ofSubject: subject, type: "Patient")
        let names = named.withLock { $0[subject] ?? [] }.union(patients.map(\.record))
        var known: Set<Party> = []
        for id in names.sorted().flatMap({ access.consents.given(about: $0) }) {
            guard let party = try inForce(id)?.party else { continue }
            if permitted[party] == nil {
                try await eraser.end(id, because: "treatment-over")
            } else {
                known.insert(party)
            }
        }
        named.withLock { $0[subject] = permitted.isEmpty ? nil : names }
        let patient = try patients.first { row in
            try !row.deleted && ledger.isOwn(row.record, eraser.identity.member)
        }
        for (party, ground) in permitted where !known.contains(party) {
            // All who work there have it already, or get it now.
            let all = Party(member: party.member, who: .anybody)
            guard let patient, party == all || permitted[all] == nil else { continue }
            // A write that may yet be held opens nothing. Its block brings the patient back here.
            if ground.records.allSatisfy(ledger.pending.contains(record:)) { continue }
            try access.requireAllObjections(for: "relationship-based", atMs: now)
            try await open(patient.record, to: party, since: ground.records)
        }
        guard let endMs = treating.values.map(\.untilMs).min() else { return nil }
        return min(endMs + 1, now + Relationships.recheckMs)
    }

    private func open(
        _ patient: Identifier, to party: Party, since grounds: [Identifier]
    ) async throws {
        var terms = WireShareTerms()
        terms.patient = patient.bytes.field
        switch party.who {
        case .person(let id): terms.provision.person = (Identifier(hex: id)?.bytes ?? []).field
        case .role(let role, _): terms.provision.role = role
        case .anybody, .record: break
        }
        try await bases.open(
            terms, as: .relationship, to: party.member,
            since: "\(patient)/\(party.member)/\(party.who.text)",
            after: { try mayFollow($0, since: grounds) })
    }

    /// Whether somebody gets it once more who had it before. What a person ended stays so, until a
    /// further record names them.
    private func mayFollow(_ basis: WireBasisState, since grounds: [Identifier]) throws -> Bool {
        guard !basis.endedBy.isEmpty else { return false }
        guard basis.endedBy != basis.opener else { return true }
        return try grounds.contains { record in
            let first = try records.index.version(record: record, 1)
            return UInt64(clamping: first?.lastUpdatedMs ?? 0) > basis.endedMs
        }
    }

    /// Whether it is in force, and a node opened it here. One with an end is approved access, which
    /// rests on no record.
    private func isOpened(_ basis: WireBasisState) -> Bool {
        basis.endedBy.isEmpty && basis.opened.untilMs == 0
            && basis.opened.kind == AccessRule.Kind.relationship.rawValue
            && basis.opened.capacity == Capacity.node.rawValue
            && Identifier(basis.custodian) == eraser.identity.member
    }

    /// Who has that, and the Patient; `nil` where this node has no terms of it.
    private func inForce(_ id: Digest) throws -> (party: Party, patient: Identifier)? {
        guard let basis = try ledger.basis(id), isOpened(basis),
            let member = Identifier(basis.opened.grantee),
            let terms = try records.vault.keystore.shareTerms(basis.opened.terms),
            let patient = Identifier(terms.patient)
        else { return nil }
        let who: CareParticipant =
            if let person = Identifier(terms.provision.person) {
                .person("\(person)")
            } else if !terms.provision.role.isEmpty {
                .role(terms.provision.role)
            } else {
                .anybody
            }
        return (Party(member: member, who: who), patient)
    }

    // MARK: Who is named

    /// Who treats a patient elsewhere at a moment, or will.
    private func treating(
        _ patient: Identifier, atMs now: UInt64
    ) throws -> [Party: Ground] {
        let afterMs = try access.treatmentMs
        let nowMs = Int64(clamping: now)
        var found: [Party: Ground] = [:]
        for one in try records.index.treating(
            patient, fromMs: nowMs - min(nowMs, Int64(clamping: afterMs)))
        {
            for party in try parties(one.who, atMs: nowMs) where try entrusts(one.record, to: party)
            {
                var ground = found[party] ?? Ground()
                ground.untilMs = max(ground.untilMs, UInt64(clamping: one.endMs) + afterMs)
                ground.records.append(one.record)
                found[party] = ground
            }
        }
        return found
    }

    /// Whether a record hands the patient's care to a party that it names. Of orders, only a
    /// referral does; without a category, that is one to a person. Whoever performs a test gets the
    /// order and its attachments, and needs no history.
    private func entrusts(_ record: Identifier, to party: Party) throws -> Bool {
        guard try records.index.current(record: record)?.type == "ServiceRequest" else {
            return true
        }
        let categories = try records.index.ask { try $0.entries(record) }
            .filter { $0.parameter.hasPrefix("category") }
        if categories.isEmpty, case .person = party.who { return true }
        return categories.contains { entry in
            guard case .token(_, let code) = entry.value else { return false }
            return code == Self.referral
        }
    }

    private func parties(_ who: CareParticipant, atMs now: Int64) throws -> [Party] {
        let index = records.index
        switch who {
        case .anybody, .role(_, at: nil): return []
        case .person(let id): return try people(Identifier(hex: id).map { [$0] } ?? [])
        case .role(let role, let place?): return try staff(ofOrganization: place, [role])
        case .record("Organization", let id): return try staff(ofOrganization: id, nil)
        case .record(let type, let id):
            // Another member says nothing of who treats patients here.
            guard let found = try index.found(type: type, fhirID: id), !found.row.deleted,
                found.data.share == nil
            else { return [] }
            guard type != "CareTeam" else {
                return try index.participants(ofTeam: found.row.record, atMs: now)
                    .flatMap { try people(index.people(behind: $0, atMs: now)) }
            }
            let afterMs = try Int64(clamping: access.treatmentMs)
            guard try index.roleEndMs(found.row) >= now - min(now, afterMs) else { return [] }
            let named = try index.people(behind: found.row.reference)
            guard named.isEmpty, type == "PractitionerRole" else { return try people(named) }
            let alone = try index.rolesAlone(of: found.row)
            return try staff(of: alone.place, alone.roles)
        }
    }

    /// People of other members.
    private func people(_ people: [Identifier]) throws -> [Party] {
        try people.compactMap { person in
            guard let member = try ledger.person(person).flatMap({ Identifier($0.member) }),
                member != eraser.identity.member
            else { return nil }
            return Party(member: member, who: .person("\(person)"))
        }
    }

    private func staff(ofOrganization id: String, _ roles: [String]?) throws -> [Party] {
        guard let found = try records.index.found(type: "Organization", fhirID: id),
            !found.row.deleted, found.data.share == nil,
            let member = try records.index.member(behind: found.row)
        else { return [] }
        return try staff(of: member, roles)
    }

    /// Staff of another member, or those with a role by which somebody treats people.
    private func staff(of member: Identifier, _ roles: [String]?) throws -> [Party] {
        guard member != eraser.identity.member, try ledger.member(member) != nil else { return [] }
        guard let roles else { return [Party(member: member, who: .anybody)] }
        let parameters = try ledger.parameters()
        return roles.filter { role in
            parameters.knows(role)
                && parameters.withPermissions([role]).compactMap(Role.init(rawValue:))
                    .contains(where: Role.recordAuthors.contains)
        }.map { Party(member: member, who: .role($0)) }
    }
}

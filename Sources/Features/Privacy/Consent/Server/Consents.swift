package import CairnKit
import FoundationEssentials

/// What patients of this member permit and forbid. It keeps the terms before anybody stamps them,
/// and holds this node to what the ledger has.
///
/// The ledger has kind, members, purposes and window. Whose records they are, and who exactly may
/// read them, stands in terms that this node keeps, and the grantee's.
package final class Consents: Sendable {
    /// What somebody stamps. Its terms are kept here for a day.
    package struct Prepared: Sendable {
        package let command: WireOpenBasis
        /// The patient, as this member names them.
        package let reference: String
    }

    /// One that is in force, or will be.
    package struct Known: Sendable {
        package let id: Digest
        package let draft: ConsentDraft
        package let reference: String
        package let basis: WireBasisState
        /// Whether a stolen key signed it.
        var isVoid = false
    }

    let records: Records
    private let rules: RuleTable
    let shares: ShareTable
    let clock: @Sendable () -> UInt64

    private struct State {
        /// By the record of their patient, the oldest first.
        var own: [Identifier: [Digest]] = [:]
        /// Those of them that laws demand.
        var duties: [Digest] = []
        var patients: [Digest: Identifier] = [:]
        /// What others ended, by who had said it.
        var ended: [Identifier: Set<Digest>] = [:]
        /// What others opened for this member's staff, by share.
        var others: [Digest: AccessRule] = [:]
    }
    private let known = Mutex(State())
    private let objectionChanged = Atomic(false)
    /// Rules of shares that are remembered, some 200 bytes each.
    private static let othersMax = 4_096

    init(_ context: NodeContext) {
        records = context.records
        rules = context.access.rules
        shares = context.access.shares
        clock = context.clock
    }

    private var member: Identifier { records.committer.member }
    package var keystore: Keystore { records.vault.keystore }

    /// Keeps the terms of a consent or an objection; gives what is to be stamped.
    ///
    /// - Parameters:
    ///   - subject: the patient's FHIR id, or the id of their record.
    ///   - person: who will stamp it, and nobody else can.
    /// - Throws: `NodeError`: `notFound` also for a patient for whom the person does not speak.
    package func prepare(
        _ draft: ConsentDraft, of subject: String, by person: Identifier
    ) async throws -> Prepared {
        let (speaker, _) = try await speaker(person, for: subject)
        return try prepare(draft, of: subject, by: person, speaker)
    }

    /// - Parameter statute: of a duty, for which nobody speaks for the patient.
    func prepare(
        _ draft: ConsentDraft, of subject: String, by person: Identifier, _ speaker: ConsentGrantor,
        statute: String? = nil
    ) throws -> Prepared {
        let scope = try SharedScope(of: subject, records: draft.records, in: records)
        let grantee = draft.grantee ?? member
        guard try records.state.member(grantee)?.isStruck == false else {
            throw NodeError(.unprocessable, "the network has no member \(grantee)")
        }
        try requirePeople(of: draft, at: grantee)
        try speaker.requireDecides(draft)
        var terms = scope.terms
        terms.provision = draft.provision
        terms.contexts = try contexts(draft.contexts, of: scope)
        terms.exceptions = try draft.exceptions + excepted(draft, of: subject, scope)
        terms.speaker = person.bytes.field
        terms.legal = speaker.legal
        terms.untouched = speaker.except.codes
        // They go to the grantee whole.
        if try grantee == member || records.state.takesNewFields() { terms.stated = draft.stated }
        guard !draft.forbids || !draft.reachesOthers(from: member) || terms.mayForbidOthers else {
            throw NodeError(
                .unprocessable,
                "an objection to another member must cover all its staff and name no records",
                hint: "limit it only by class, date or purpose, without exceptions; or give a "
                    + "consent for what that member may access")
        }
        var command = draft.command(grantee, speaker)
        if let statute {
            command.kind = AccessRule.Kind.duty.rawValue
            command.statute = statute
        }
        guard command.untilMs == 0 || command.untilMs > max(command.fromMs, clock()) else {
            throw NodeError(.badRequest, "the period ends in the past or before it starts")
        }
        let parameters = try records.state.parameters()
        let role = terms.provision.role
        guard AccessRule(.zero, command, terms) != nil,
            ([terms.provision] + terms.exceptions).allSatisfy({
                $0.role.isEmpty || parameters.knows($0.role)
            }),
            // A retired role gives nothing new. It can be forbidden: there are people who hold it.
            role.isEmpty || draft.forbids || parameters.roles.contains(role)
        else {
            throw NodeError(
                .unprocessable, "the consent names an unknown person, role or attribute",
                hint: "use person ids, roles and attributes as cairn person lists them")
        }
        do {
            try shares.sweep(keystore)
            let kept = try keystore.keep(terms, madeMs: clock())
            command.terms = kept.digest.bytes.field
            if grantee != member, !draft.forbids { command.handles = [kept.handle.bytes.field] }
        } catch {
            throw VaultProblem.error(error)
        }
        return Prepared(command: command, reference: scope.patient.reference)
    }

    /// A patient's consents and objections that are in force or will be, the oldest first. A
    /// guardian gets what is about data about which they decide, and a privacy officer all: whom
    /// a patient keeps out does not see by what, and could not write down that it is over.
    ///
    /// - Parameters:
    ///   - person: who asks, and speaks for the patient.
    ///   - reader: what others said of a record that they may not know of is left out; `nil` hides
    ///     nothing.
    package func all(
        of subject: String, for person: Identifier, as reader: RecordReader? = nil
    ) async throws -> [Known] {
        let isOfficer = reader?.caller.roles.contains(.privacyOfficer) == true
        let (speaker, patient) = try await speaker(person, for: subject, isOfficer: isOfficer)
        return try (known.withLock { $0.own[patient.record] } ?? []).compactMap { id in
            guard let basis = try records.state.basis(id), !basis.isOver(atMs: clock()),
                Capacity.patient.kinds.map(\.rawValue).contains(basis.opened.kind),
                let terms = try keystore.shareTerms(basis.opened.terms),
                try Identifier(basis.opener) == person
                    || !records.index.touches(speaker.except, basis.opened, terms)
                        && reader.map({ try isOfficer || knows($0, terms) }) ?? true
            else { return nil }
            let draft = try ConsentDraft(basis, terms) { record in
                try records.index.current(record: record)?.reference
            }
            return Known(
                id: id, draft: draft, reference: patient.reference, basis: basis,
                isVoid: rules.isVoid(id))
        }
    }

    /// What was said of a patient, by their record.
    package func given(about patient: Identifier) -> [Digest] {
        known.withLock { $0.own[patient] ?? [] }
    }

    /// What a person had said, and others ended.
    package func ended(of person: Identifier) -> Set<Digest> {
        known.withLock { $0.ended[person] ?? [] }
    }

    /// What laws demand and this member's officers opened.
    var dutyIDs: [Digest] { known.withLock { $0.duties } }

    private func speaker(
        _ person: Identifier, for subject: String, isOfficer: Bool = false
    ) async throws -> (ConsentGrantor, VersionRow) {
        let row = try records.row(named: subject, type: "Patient")
        let missing = try records.state.missing("Patient", subject)
        guard let name = try records.index.subject(of: row.record) else { throw missing }
        if let own = try await records.authority.speaker(person, for: name) { return (own, row) }
        if isOfficer { return (ConsentGrantor(capacity: .witnessed), row) }
        let wards = try records.index.wards(of: person, atMs: Int64(clamping: clock()))
        guard wards[name] != nil else { throw missing }
        throw NodeError(
            .forbidden, "this guardian may read these records but not manage consent",
            hint: "the patient or two staff members must sign")
    }

    // MARK: In force

    private typealias Sourced = (rules: [AccessRule], source: Digest, subject: Identifier)

    /// Rules that go into the index together.
    private static let restoredAtOnce = 1_000

    /// Puts into force what the ledger has, and nothing else: the index may be new, or lack what
    /// came last.
    package func restore() throws {
        for (id, share) in shares.had() {
            shares.withhold(id, try keystore.kept(id)?.progress ?? WireShareProgress())
            guard !share.isByEmergency, let terms = try keystore.shareTerms(share.terms) else {
                continue
            }
            try shares.note(id, terms, keystore)
        }
        var sources: Set<Digest> = []
        var some: [Sourced] = []
        // What is over by the clock alone stays: the decision asks for the time itself.
        let now = records.committer.engine.certainMs(clock())
        try records.state.bases(of: member) { id, basis in
            noteEnd(id, basis)
            // A crash may have come before its block was noted.
            if try isLost(basis) { return try miss(id, basis) }
            guard !basis.isOver(atMs: now), let rule = try take(id, basis) else { return }
            sources.insert(id)
            some.append(rule)
            // All of them may be more than fits into memory.
            guard some.count == Consents.restoredAtOnce else { return }
            try rules.put(some)
            some = []
        }
        try rules.put(some)
        for source in try rules.sources().subtracting(sources) {
            if try own(source) != nil { try rules.remove(source) }
        }
        for id in records.index.lost.consents where try own(id)?.isOver(atMs: now) == false {
            shares.lose(id, true)
        }
    }

    /// Takes note of applied blocks.
    package func note(_ blocks: [ExecutedBlock]) throws {
        for outcome in blocks.flatMap(\.outcomes) where outcome.refusal == nil {
            if let id = try ShareTable.changed(outcome.transaction) { try note(changed: id) }
        }
    }

    /// Puts a basis into force, or takes it out.
    func note(changed id: Digest) throws {
        guard let basis = try own(id) else { return }
        // Who treats them elsewhere may read no more, or again. The lookup writes to the keystore,
        // so a full disk fails it, and that must not stop the node.
        let patient = FailureLog.attempt("finding an objection's patient") {
            try self.patient(objectingBy: basis)
        }
        if basis.isOver(atMs: records.committer.engine.certainMs(clock())) {
            try end(id, basis)
        } else if try keystore.shareTerms(basis.opened.terms) == nil {
            try miss(id, basis)
        } else if let rule = try take(id, basis) {
            try rules.put([rule])
        }
        if let patient { records.committer.indexer.changes.noteTreatment(of: patient) }
        guard basis.opened.kind == AccessRule.Kind.objection.rawValue else { return }
        objectionChanged.store(true, ordering: .releasing)
    }

    /// Whether, since the last call, a patient has objected to somebody who may have something
    /// already, or does so no more.
    package func takeObjectionChange() -> Bool {
        objectionChanged.exchange(false, ordering: .acquiringAndReleasing)
    }

    /// Who objects by a basis, or did; `nil` where it is no objection.
    private func patient(objectingBy basis: WireBasisState) throws -> Identifier? {
        guard basis.opened.kind == AccessRule.Kind.objection.rawValue,
            let terms = try keystore.shareTerms(basis.opened.terms),
            let patient = Identifier(terms.patient)
        else { return nil }
        return try records.subject(ofPatient: patient)
    }

    /// Takes note that this node has no terms of what a patient said: it was stamped after the
    /// backup from which the node came, and nobody knows any more whose it was.
    func miss(_ id: Digest, _ basis: WireBasisState) throws {
        // What a member had that was struck needs none any more.
        let isDone = try records.state.share(id)?.isOver(atMs: clock()) ?? false
        guard basis.opened.isPatientsWord, !isDone else { return }
        try records.index.lost.note(consent: id)
        shares.lose(id, true)
    }

    /// Whether something was stamped after the backup from which this node came, and has no terms.
    private func isLost(_ basis: WireBasisState) throws -> Bool {
        guard let backupMs = records.index.lost.backupMs, basis.sinceMs >= backupMs,
            !basis.isOver(atMs: records.committer.engine.certainMs(clock()))
        else { return false }
        return try keystore.shareTerms(basis.opened.terms) == nil
    }

    /// A basis that this member's people opened.
    private func own(_ id: Digest) throws -> WireBasisState? {
        try records.state.basis(id).flatMap { Identifier($0.custodian) == member ? $0 : nil }
    }

    /// Remembers whose it is; gives the rule, where it is about own staff or forbids.
    private func take(_ id: Digest, _ basis: WireBasisState) throws -> Sourced? {
        guard let terms = try keystore.shareTerms(basis.opened.terms),
            let patient = Identifier(terms.patient)
        else { return nil }
        known.withLock { known in
            guard known.patients.updateValue(patient, forKey: id) == nil else { return }
            known.own[patient, default: []].append(id)
            if basis.opened.kind == AccessRule.Kind.duty.rawValue { known.duties.append(id) }
        }
        if basis.opened.capacity == Capacity.guardian.rawValue,
            let subject = try records.index.subject(of: patient)
        {
            // They may be none any more by now.
            records.committer.indexer.changes.noteGuardian(of: subject)
        }
        guard try records.state.share(id) == nil,
            let subject = try records.subject(ofPatient: patient),
            let rule = AccessRule(id, basis.opened, terms)
        else { return nil }
        shares.need(basis.opened.terms, true)
        return ([rule], id, subject)
    }

    private func noteEnd(_ id: Digest, _ basis: WireBasisState) {
        guard basis.isEndedByOthers, let opener = Identifier(basis.opener) else { return }
        known.withLock { _ = $0.ended[opener, default: []].insert(id) }
    }

    func end(_ id: Digest, _ basis: WireBasisState) throws {
        noteEnd(id, basis)
        shares.lose(id, false)
        let others = known.withLock { known -> [Digest] in
            guard let patient = known.patients.removeValue(forKey: id) else { return [] }
            let others = (known.own[patient] ?? []).filter { $0 != id }
            known.own[patient] = others.isEmpty ? nil : others
            known.duties.removeAll { $0 == id }
            return others
        }
        // Where something was shared, the terms go when the grantee has nothing any more.
        guard try records.state.share(id) == nil else { return }
        try rules.remove(id)
        // Whatever was stamped twice still needs them.
        let isNeeded = try others.contains {
            try records.state.basis($0)?.opened.terms == basis.opened.terms
        }
        guard !isNeeded else { return }
        shares.need(basis.opened.terms, false)
        if let terms = Digest(basis.opened.terms) { try keystore.forgetTerms(terms) }
    }

    /// What another member opened for this one's staff about a copy, as the decision reads it: what
    /// the copy came under, and whatever else the same patient permits by now, or a law demands.
    package func rules(
        of data: AccessedData, under id: Digest, _ share: WireShareState
    ) throws -> [AccessRule] {
        var own = try rule(id, share).ofWhatCame
        // The patient objects to this member.
        if shares.isWithheld(id) { own.untilMs = 1 }
        let now = clock()
        guard let subject = data.subject, !share.isOver(atMs: now) else { return [own] }
        let others = shares.bases(about: subject).filter { other, basis in
            other != id && basis.custodian == share.custodian && !basis.isOver(atMs: now)
                && !shares.isWithheld(other)
        }
        let permits = try [own] + others.map { try rule($0.id, $0.share) }
        return permits + shares.objections(beside: permits, atMs: now)
    }

    private func rule(_ id: Digest, _ share: WireShareState) throws -> AccessRule {
        var rule = try known.withLock { $0.others[id] } ?? read(id, share)
        rule.untilMs = share.endedBy.isEmpty ? share.untilMs : 1
        return rule
    }

    private func read(_ id: Digest, _ share: WireShareState) throws -> AccessRule {
        let rule: AccessRule
        if let basis = try records.state.basis(id) {
            guard let terms = try keystore.shareTerms(share.terms),
                let found = AccessRule(id, basis.opened, terms)
                // By terms that this program does not understand, nobody may anything.
            else { return AccessRule(.consent, source: id, AccessRule.Provision(.people([]))) }
            rule = found
        } else if share.isByEmergency, let person = Identifier(share.opener) {
            rule = AccessRule(emergency: id, by: person, untilMs: share.untilMs)
        } else {
            var provision = AccessRule.Provision(.staff(of: member))
            provision.purposes = share.purposes
            var shared = AccessRule(.share, source: id, provision)
            // Before they are here, it counts for what it brought alone.
            guard let terms = try keystore.shareTerms(share.terms) else { return shared }
            shared.records = terms.records.compactMap { Identifier($0) }
            rule = shared
        }
        known.withLock { known in
            if known.others.count >= Consents.othersMax { known.others.removeAll() }
            known.others[id] = rule
        }
        return rule
    }
}

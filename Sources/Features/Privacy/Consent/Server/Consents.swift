package import CairnKit
import FoundationEssentials

/// The consents and objections of this member's patients. It stores their terms before anybody
/// signs them, and keeps this node's access rules in step with the ledger.
///
/// The ledger has the kind, members, purposes and validity period. The patient, and who exactly may
/// read the records, are in terms that only this node and the grantee's keep.
package final class Consents: Sendable {
    /// A command that is ready to be signed. Its terms are kept here for a day.
    package struct Prepared: Sendable {
        package let command: WireOpenBasis
        /// This member's reference to the Patient.
        package let reference: String
    }

    /// A consent or objection that is in force, or will be.
    package struct Known: Sendable {
        package let id: Digest
        package let draft: ConsentDraft
        package let reference: String
        package let basis: WireBasisState
        /// Whether a stolen key signed it.
        var isVoid = false
    }

    let access: AccessControl
    let records: Records
    let rules: RuleTable
    let shares: ShareTable
    let clock: @Sendable () -> UInt64

    private struct State {
        /// This member's consents, objections and duties by Patient record, the oldest first.
        var own: [Identifier: [Digest]] = [:]
        /// The legal duties among them.
        var duties: [Digest] = []
        var patients: [Digest: Identifier] = [:]
        /// The consents and objections that somebody else ended, by their original signer.
        var ended: [Identifier: Set<Digest>] = [:]
        /// The patients for whom each guardian has signed a rule.
        var wards: [Identifier: Set<Identifier>] = [:]
    }
    private let known = Mutex(State())
    private let objectionChanged = Atomic(false)
    /// The access that other members granted to this member's staff, by share.
    let copyRules = Mutex<[Digest: AccessRule]>([:])
    let merges: MergedConsents
    /// When the guardians' rules in force expire, which the ledger does not know.
    let expiries = Mutex<[Digest: (subject: Identifier, untilMs: UInt64)]>([:])

    init(_ context: NodeContext) {
        records = context.records
        rules = context.access.rules
        shares = context.access.shares
        clock = context.clock
        access = context.access
        merges = MergedConsents(records)
    }

    var member: Identifier { records.committer.member }
    package var keystore: Keystore { records.vault.keystore }

    /// Stores the terms of a consent or an objection, and returns the command to sign.
    ///
    /// - Parameters:
    ///   - subject: the patient's FHIR id, or the id of their record.
    ///   - person: the only person who can sign it.
    /// - Throws: `NodeError`: `notFound` also if the person may not act for the patient.
    package func prepare(
        _ draft: ConsentDraft, of subject: String, by person: Identifier
    ) async throws -> Prepared {
        let (speaker, row) = try await speaker(person, for: subject)
        let holder = try merges.holder(of: draft, about: row, by: person)
        return try prepare(draft, of: holder == row ? subject : holder.fhirID, by: person, speaker)
    }

    /// - Parameter statute: the statute of a legal duty, for which nobody acts for the patient.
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
        terms.speaker = try speakerField(person, speaker, draft)
        terms.legal = speaker.legal
        terms.untouched = speaker.except.codes
        terms.stated = draft.stated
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
        // Older releases cannot read such terms.
        if speaker.untilMs != 0, try SealedSigners.areActive(records.state.overlay) {
            terms.untilMs = speaker.untilMs
            command.untilMs = draft.untilMs
        }
        let parameters = try records.state.parameters()
        let role = terms.provision.role
        guard AccessRule(.zero, command, terms) != nil,
            ([terms.provision] + terms.exceptions).allSatisfy({
                $0.role.isEmpty || parameters.knows($0.role)
            }),
            // A retired role cannot be granted access, but can be denied it: people still hold it.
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

    /// A patient's consents and objections that are in force or will be, also those made on a
    /// Patient that was merged with this one. A
    /// guardian gets those about data for which they decide. A privacy officer gets all: otherwise
    /// one whom the patient has excluded could neither see that objection nor record its
    /// withdrawal.
    ///
    /// - Parameters:
    ///   - person: the caller, who acts for the patient.
    ///   - reader: other signers' entries about a record hidden from this reader are left out;
    ///     `nil` hides nothing.
    package func all(
        of subject: String, for person: Identifier, as reader: RecordReader? = nil
    ) async throws -> [Known] {
        let isOfficer = reader?.caller.roles.contains(.privacyOfficer) == true
        let (speaker, patient) = try await speaker(person, for: subject, isOfficer: isOfficer)
        let patients = try [patient] + records.index.merged(with: patient).map(\.row)
        let lost = try patients.flatMap(lost(about:)).filter {
            isOfficer || Identifier($0.basis.opener) == person
        }
        let kept = try patients.flatMap { given(about: $0.record) }.compactMap { id -> Known? in
            guard let basis = try records.state.basis(id), !basis.isOver(atMs: clock()),
                !merges.hasLapsed(id),
                Capacity.patient.kinds.map(\.rawValue).contains(basis.opened.kind),
                let terms = try keystore.shareTerms(basis.opened.terms),
                try Identifier(basis.opener) == person
                    || !access.touches(speaker.except, basis.opened, terms)
                        && reader.map({ try isOfficer || knows($0, terms) }) ?? true
            else { return nil }
            let draft = try ConsentDraft(basis, terms) { record in
                try records.index.current(record: record)?.reference
            }
            return Known(
                id: id, draft: draft, reference: patient.reference, basis: basis,
                isVoid: rules.isVoid(id))
        }
        return kept + lost
    }

    /// The ids of the consents, objections and duties for a Patient record.
    package func given(about patient: Identifier) -> [Digest] {
        known.withLock { $0.own[patient] ?? [] }
    }

    /// The consents and objections that a person signed and somebody else ended.
    package func ended(of person: Identifier) -> Set<Digest> {
        known.withLock { $0.ended[person] ?? [] }
    }

    /// The legal duties that this member's officers have opened.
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

    /// How many rules are written to the index at once.
    private static let restoredAtOnce = 1_000

    /// Rebuilds the rules in force to match the ledger exactly: the index may be new, or lack the
    /// latest changes.
    package func restore() throws {
        for (id, share) in shares.had() {
            try shares.follow(id, keystore.kept(id)?.progress ?? WireShareProgress(), keystore)
            guard !share.isByEmergency, let terms = try keystore.shareTerms(share.terms) else {
                continue
            }
            try shares.note(id, terms, keystore)
        }
        var sources: Set<Digest> = []
        var some: [Sourced] = []
        // Keep rules that have expired only by the local clock: the access decision checks the time
        // itself.
        let now = records.committer.engine.certainMs(clock())
        try records.state.bases(of: member) { id, basis in
            noteEnd(id, basis)
            // A crash may have come before its block was noted.
            if try isLost(basis) { return try miss(id, basis) }
            guard !basis.isOver(atMs: now), let rule = try take(id, basis) else { return }
            sources.insert(id)
            some.append(rule)
            // Write in batches, since all rules together may not fit into memory.
            guard some.count == Consents.restoredAtOnce else { return }
            try rules.put(some)
            some = []
        }
        try rules.put(some)
        for source in try rules.sources().subtracting(sources) {
            if try own(source) != nil { try rules.remove(source) }
        }
        for id in records.index.lost.consents {
            guard let basis = try own(id), !basis.isOver(atMs: now) else { continue }
            shares.lose(id, true)
            try close(for: id, basis)
        }
    }

    /// Takes note of applied blocks.
    package func note(_ blocks: [ExecutedBlock]) throws {
        for outcome in blocks.flatMap(\.outcomes) where outcome.refusal == nil {
            if let id = try ShareTable.changed(outcome.transaction) { try note(changed: id) }
            try lapse(merges.lapsing(after: outcome.transaction.intent))
        }
        // A guardian whose entry has changed may have lost the role.
        for block in blocks where block.accepts(anyOf: [.people, .approvals]) {
            for person in block.writes.compactMap({ Identifier($0.key.dropFirst()) }) {
                let wards = known.withLock { $0.wards[person] ?? [] }
                wards.forEach(records.committer.indexer.changes.noteGuardian)
            }
        }
    }

    private func lapse(_ consents: [Digest]) throws {
        guard !consents.isEmpty else { return }
        try rules.void(consents)
        objectionChanged.store(true, ordering: .releasing)
    }

    /// Puts a basis into force, or takes it out.
    func note(changed id: Digest) throws {
        guard let basis = try own(id) else { return }
        // The change may end or restore access for those who treat the patient elsewhere. The
        // lookup writes to the keystore, so a full disk fails it, and that must not stop the node.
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

    /// Whether an objection was made or ended since the last call. It may affect a member that
    /// already has copies.
    package func takeObjectionChange() -> Bool {
        objectionChanged.exchange(false, ordering: .acquiringAndReleasing)
    }

    /// The patient of a current or former objection; `nil` for any other basis.
    private func patient(objectingBy basis: WireBasisState) throws -> Identifier? {
        guard basis.opened.kind == AccessRule.Kind.objection.rawValue,
            let terms = try keystore.shareTerms(basis.opened.terms),
            let patient = Identifier(terms.patient)
        else { return nil }
        return try records.subject(ofPatient: patient)
    }

    /// Records that this node lacks the terms of a consent or objection. It was signed after the
    /// backup from which the node was restored.
    func miss(_ id: Digest, _ basis: WireBasisState) throws {
        // A share that is over, as after its member's removal, needs no terms.
        let isDone = try records.state.share(id)?.isOver(atMs: clock()) ?? false
        guard basis.opened.isPatientsWord, !isDone else { return }
        try records.index.lost.note(consent: id)
        shares.lose(id, true)
        try close(for: id, basis)
    }

    /// Whether a basis was signed after the backup that this node was restored from, and has no
    /// terms.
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

    /// Records a basis under its patient. Returns its rule if it concerns this member's staff or is
    /// an objection.
    private func take(_ id: Digest, _ basis: WireBasisState) throws -> Sourced? {
        guard let terms = try keystore.shareTerms(basis.opened.terms),
            let patient = Identifier(terms.patient)
        else { return nil }
        known.withLock { known in
            guard known.patients.updateValue(patient, forKey: id) == nil else { return }
            known.own[patient, default: []].append(id)
            if basis.opened.kind == AccessRule.Kind.duty.rawValue { known.duties.append(id) }
        }
        try lapse(merges.watch(id, basis, about: patient))
        if basis.opened.capacity == Capacity.guardian.rawValue,
            let guardian = Identifier(basis.opener),
            let subject = try records.index.subject(of: patient)
        {
            known.withLock { _ = $0.wards[guardian, default: []].insert(subject) }
            if terms.untilMs != 0 { expiries.withLock { $0[id] = (subject, terms.untilMs) } }
            // The signer may no longer be the patient's guardian.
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
        expiries.withLock { $0[id] = nil }
        let others = known.withLock { known -> [Digest] in
            guard let patient = known.patients.removeValue(forKey: id) else { return [] }
            let others = (known.own[patient] ?? []).filter { $0 != id }
            known.own[patient] = others.isEmpty ? nil : others
            known.duties.removeAll { $0 == id }
            return others
        }
        // A share's terms are removed only once the grantee has no copies left.
        guard try records.state.share(id) == nil else { return }
        try rules.remove(id)
        // If the same terms were signed twice, the other basis still needs them.
        let isNeeded = try others.contains {
            try records.state.basis($0)?.opened.terms == basis.opened.terms
        }
        guard !isNeeded else { return }
        shares.need(basis.opened.terms, false)
        if let terms = Digest(basis.opened.terms) { try keystore.forgetTerms(terms) }
    }
}

package import CairnKit
package import ReleasesContract

/// Files that this member hands out once all whom its policy asks have agreed, and then to who
/// asked alone (docs/design/access-control.md).
///
/// The ledger has who asked, who agreed, and that it was handed out. Which record it is, and the
/// card that it will be sealed to, stand in terms that this node keeps.
package final class ReleaseService: Sendable {
    let access: AccessControl
    /// Releases whose file did not go out, though the ledger may have it so: it gave no answer.
    let unheard = Mutex<Set<Digest>>([])
    /// The access requests from and to this member, by their terms, requester and holder.
    let signatures = Mutex<[[UInt8]: Digest]>([:])

    init(access: AccessControl) { self.access = access }

    /// One that somebody asked for, as one person sees it.
    package struct Asked: Sendable {
        package let id: Digest
        package let entry: WireReleaseState
        package let standing: Standing
        /// `Type/id/_history/version`, for those whom somebody else asks to agree; `nil` also where
        /// it is not here.
        package let file: String?
        /// The record that this person is told of: the file, or an access request's Patient.
        let told: (patient: Identifier?, found: FoundRecord)?
        /// Set where it asks for access, and not for a file.
        let request: AccessRelease?
        /// Whether this person's answer is awaited.
        package let awaitsYou: Bool
    }

    /// How far a release has come.
    package enum Standing: String, Codable, Sendable, CaseIterable {
        case pending, approved, refused, expired, given
    }

    /// Roles that count for a patient's own record alone.
    private static let patients = [Role.patient, .guardian].map(\.rawValue)

    var records: Records { access.records }
    var state: LedgerState { access.state }
    var member: Identifier { access.member }
    private var people: PeopleDirectory { PeopleDirectory(state: state, clock: access.clock) }

    /// Keeps what somebody is about to ask for; gives the digest by which the ledger will name it.
    ///
    /// What is not here, or another member's, is taken like the rest: whoever asks learns nothing.
    ///
    /// - Parameters:
    ///   - reference: `Type/id`; the version that is the newest now.
    ///   - card: a sealing card's text.
    package func prepare(
        _ reference: String, card: [UInt8], by person: Identifier
    ) throws -> Digest {
        let parts = reference.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2, parts.allSatisfy({ !$0.isEmpty }) else {
            throw NodeError(
                .badRequest, "no record is specified", hint: "write Type/id")
        }
        let own = try self.card(card, of: person)
        // Some cards have a key to which nothing can be sealed.
        guard (try? SealedPieces(ReleasedContent([]), contentBytes: 0, to: [own])) != nil else {
            throw ReleaseService.badCard
        }
        let found = try records.index.found(type: String(parts[0]), fhirID: String(parts[1]))
            .flatMap { $0.data.share == nil && !$0.row.deleted ? $0.row : nil }
        var terms = WireReleaseTerms()
        terms.secret = (0..<2).flatMap { _ in Identifier.random().bytes }.field
        terms.record = (found?.record ?? Identifier.random()).bytes.field
        terms.version = found?.version ?? 1
        terms.card = card.field
        let keystore = records.vault.keystore
        do {
            try access.shares.sweep(keystore)
            return try keystore.keep(Wire.encode(terms), madeMs: access.clock()).digest
        } catch {
            throw VaultProblem.error(error)
        }
    }

    /// What a person asked for, and what they are asked about, the newest first.
    package func all(for person: Identifier) async throws -> [Asked] {
        var all = [Asked]()
        for (id, entry) in try state.releases() {
            if let asked = try await asked(id, entry, for: person) { all.append(asked) }
        }
        return all
    }

    /// One as a person sees it; `nil` where it is none of their business.
    package func asked(
        _ id: Digest, _ entry: WireReleaseState, for person: Identifier
    ) async throws -> Asked? {
        let entry = try withAnswersThatHold(unsealed(entry))
        if entry.isAccessRequest { return try await askedForAccess(id, entry, for: person) }
        let terms = try terms(entry)
        // Anybody can put questions on the ledger without end. Nobody is bothered with those that
        // were not prepared here, each for itself.
        let isPrepared = terms != nil && access.shares.isFirst(id, under: entry.asked.terms)
        guard
            isPrepared || entry.hasNext || entry.standing != .pending
                || Identifier(entry.person) == person
        else { return nil }
        let file = try terms.flatMap(self.file)
        // A guardian's part takes a look at the version. Where it cannot be read, all else is told.
        let isAsked =
            await FailureLog.attempt("finding a release's approvers") {
                try await self.isAsked(person, entry, file)
            } ?? false
        guard isAsked || Identifier(entry.person) == person else { return nil }
        var standing = try standing(entry)
        // The ledger took another patient for this one, or somebody has left: others can answer.
        if terms != nil, entry.standing == .run, entry.givenMs == 0,
            await lacksAgreement(entry, file)
        {
            standing = entry.asked.untilMs < access.clock() ? .expired : .pending
        }
        let hasAnswered = entry.stamps.contains { Identifier($0.person) == person }
        // Whoever asks learns nothing of it, also where they are among those who agree.
        let shown = isAsked && Identifier(entry.person) != person ? file : nil
        return Asked(
            id: id, entry: entry, standing: standing,
            file: shown.map { "\($0.found.row.reference)/_history/\($0.version)" },
            told: try shown.map { (try patient(of: $0.found), $0.found) }, request: nil,
            awaitsYou: isAsked && standing == .pending && !hasAnswered)
    }

    /// Whether too few approvers are still entitled. An unreadable version cannot be released.
    func lacksAgreement(_ entry: WireReleaseState, _ file: AskedFile?) async -> Bool {
        do {
            _ = try await requireAgreement(entry, file)
            return false
        } catch {
            if (error as? NodeError)?.code != .forbidden {
                FailureLog.note("checking a release's approvals", error)
            }
            return true
        }
    }

    /// An answer ends with its key: whoever gave it is asked again, as long as that counts.
    private func withAnswersThatHold(_ entry: WireReleaseState) throws -> WireReleaseState {
        guard [.pending, .run].contains(entry.standing), entry.givenMs == 0 else { return entry }
        var entry = entry
        entry.stamps = try entry.stamps.filter { stamp in
            // Only another member can tell whether the key of its patient holds.
            guard Identifier(stamp.person) != nil else { return true }
            guard let key = Digest(stamp.key) else { return false }
            return try people.holder(ofKey: key) != nil
        }
        return entry
    }

    func standing(_ entry: WireReleaseState) throws -> Standing {
        let now = access.clock()
        switch entry.standing {
        case .refused: return .refused
        case .run where entry.givenMs != 0: return .given
        case .run: return entry.openUntilMs < now ? .expired : .approved
        default:
            let isOver = try entry.asked.untilMs < now || entry.isOvertaken(state.overlay)
            return isOver ? .expired : .pending
        }
    }

    // MARK: People

    /// Whether somebody's answer counts.
    func isAsked(
        _ person: Identifier, _ entry: WireReleaseState, _ file: AskedFile?
    ) async throws -> Bool {
        guard Identifier(entry.asked.holder) == member,
            let signer = try await signer(person, about: file),
            signer.member == member
        else { return false }
        return try entry.asks(signer)
    }

    /// Refuses an answer for which nobody asks. The ledger takes those of all patients where a
    /// policy names these: it does not know whose record it is.
    func requireAsked(_ intent: Intent) async throws {
        guard intent.contract == Contracts.Name.release.rawValue else { return }
        let command = try Wire.command(WireReleaseCommand.self, from: intent.command)
        // What the ledger does not know is the contract's matter.
        guard case .answer(let answer) = command.command, let id = Digest(answer.release),
            let stored = try state.release(id)
        else { return }
        let entry = try unsealed(stored)
        if !answer.approved, Identifier(entry.person) == intent.author { return }
        // So is what another member has, unless the ledger cannot tell who may withdraw it.
        guard Identifier(entry.asked.holder) == member || entry.person != stored.person else {
            return
        }
        let file: AskedFile? =
            entry.isAccessRequest
            ? try await patient(answering: id, entry, intent.author)
            : try terms(entry).flatMap(self.file)
        guard try await isAsked(intent.author, entry, file) else {
            throw NodeError(
                .forbidden, "you are not an approver of this release",
                hint: "`cairn release list` shows what awaits your decision")
        }
        try await access.note(
            .release, by: intent.author, for: file.flatMap { try patient(of: $0.found) })
        // Where all had agreed, the ledger opens a file anew for each who agrees later. It knows an
        // answer that is sent again because no reply came.
        guard answer.approved, entry.standing == .run,
            !entry.stamps.contains(where: { Identifier($0.person) == intent.author })
        else { return }
        guard try await asked(id, entry, for: intent.author)?.standing == .pending else {
            throw NodeError(
                .conflict, "this release already has all required approvals",
                hint: "`cairn release list` shows its status")
        }
    }

    /// Somebody as the policy sees them now. Patients and guardians count as such where they speak
    /// for this patient, and decide about such data, which the ledger cannot know.
    private func signer(
        _ person: Identifier, about file: AskedFile?, untilMs: UInt64 = 0
    ) async throws -> SignaturePolicy.Signer? {
        guard let entry = try state.person(person), let member = Identifier(entry.member) else {
            return nil
        }
        var roles = try state.parameters().withPermissions(entry.roles)
        if roles.contains(where: ReleaseService.patients.contains) {
            var capacity: Capacity?
            if let file, let patient = try patient(of: file.found),
                let speaker = try await records.authority.speaker(person, for: patient),
                try await decides(speaker, about: file)
            {
                capacity = speaker.capacity
            }
            roles.removeAll {
                ReleaseService.patients.contains($0) && $0 != capacity?.rawValue
            }
        }
        return SignaturePolicy.Signer(
            person: person, member: member, roles: roles,
            attributes: entry.attributes(under: try state.authorities()).map(\.text),
            untilMs: untilMs)
    }

    private func decides(_ speaker: ConsentGrantor, about file: AskedFile) async throws -> Bool {
        guard !speaker.except.isEmpty else { return true }
        let asked = try await asAsked(file)
        return try !access.mayHave(speaker.except, asked)
            && !access.mayHave(speaker.except, asked.row.record)
    }

    /// Refuses where those who agreed do not suffice any more, or never did for this patient.
    ///
    /// - Returns: whether the patient, or who speaks for them, is among them.
    func requireAgreement(_ entry: WireReleaseState, _ file: AskedFile?) async throws -> Bool {
        var signers = [SignaturePolicy.Signer]()
        for stamp in entry.stamps where stamp.refusal.isEmpty {
            guard let key = Digest(stamp.key), try people.holder(ofKey: key) != nil,
                let person = Identifier(stamp.person),
                let signer = try await signer(person, about: file, untilMs: stamp.untilMs)
            else { continue }
            signers.append(signer)
        }
        guard try entry.isApproved(by: signers) else {
            throw NodeError(
                .forbidden, "an approver is not, or is no longer, entitled to act for this patient",
                hint: "others can still approve; or request the file again")
        }
        return signers.contains { $0.roles.contains(where: ReleaseService.patients.contains) }
    }

    /// The one patient whom a record is about; of a file, whom all records are about that name it.
    private func patient(of file: FoundRecord) throws -> Identifier? {
        guard file.row.type == "Binary" else { return file.data.subject }
        let patients = Set(
            try records.index.found(naming: file.row).compactMap(\.data.subject))
        return patients.count == 1 ? patients.first : nil
    }

    /// The card of somebody, signed by a key that is theirs on the ledger now.
    func card(_ text: [UInt8], of person: Identifier) throws -> SealingCard {
        guard let card = try? SealingCard(bytes: text, path: "card"), card.person == person,
            card.network == access.identity.genesis.digest,
            try people.holder(ofKey: card.signer.id)?.person.id == person
        else { throw ReleaseService.badCard }
        return card
    }

    private static let badCard = NodeError(
        .badRequest, "the card does not belong to you",
        hint: "create one with `cairn wallet card`, using a key that is on the ledger")

    // MARK: Terms

    /// What is kept of a release; `nil` where another node was asked, and where it is not of who
    /// asks: the ledger takes any terms, also those of what a patient said.
    func terms(_ entry: WireReleaseState) throws -> WireReleaseTerms? {
        try kept(for: entry).flatMap { $0.person == Identifier(entry.person) ? $0.terms : nil }
    }

    /// The terms that a request names, and for whom they were prepared.
    func kept(for entry: WireReleaseState) throws -> (terms: WireReleaseTerms, person: Identifier)?
    {
        guard Identifier(entry.asked.holder) == member, let digest = Digest(entry.asked.terms),
            let kept = try records.vault.keystore.terms(digest)?.terms,
            let terms = try? Wire.decode(
                WireReleaseTerms.self, from: [UInt8](kept.terms), what: "terms",
                limitBytes: WireLimit.intentBytes),
            let card = try? SealingCard(bytes: [UInt8](terms.card), path: "card")
        else { return nil }
        return (terms, card.person)
    }

    /// A record, and the version of it that somebody asked for.
    typealias AskedFile = (found: FoundRecord, version: UInt32)

    /// The record that terms are about, where this member has it.
    func file(_ terms: WireReleaseTerms) throws -> AskedFile? {
        guard let record = Identifier(terms.record),
            let found = try records.index.found(record: record), found.data.share == nil
        else { return nil }
        return (found, terms.version)
    }

    /// Holds on to the terms of all that is open.
    package func restore() throws {
        for (id, entry) in try state.releases().reversed() { hold(id, entry) }
    }

    /// Takes note of published blocks.
    package func note(_ blocks: [ExecutedBlock]) throws {
        for write in blocks.flatMap(\.writes) where write.key.starts(with: StateKey.releasePrefix) {
            if let id = Digest(write.key.dropFirst()), let entry = try state.release(id) {
                hold(id, entry)
            }
        }
    }

    /// Terms that nobody needs any more are forgotten with the next ones that are kept.
    private func hold(_ id: Digest, _ entry: WireReleaseState) {
        noteSignature(id, entry)
        // Unreadable terms must not stop the node: a replica may get a rotated key only later.
        guard !entry.hasNext, !entry.isAccessRequest,
            FailureLog.attempt("reading a release's terms", { try terms(withAsker(entry)) }) != nil,
            access.shares.isFirst(id, under: entry.asked.terms)
        else { return }
        let isOpen = [.pending, .run].contains(entry.standing) && entry.givenMs == 0
        access.shares.need(
            entry.asked.terms,
            isOpen && max(entry.asked.untilMs, entry.openUntilMs) >= access.clock())
    }

    /// What the caller asked for, and what they are asked about, the newest first. A request that
    /// names a record is audited.
    package func all(shownTo reader: RecordReader) async throws -> [Asked] {
        let all = try await self.all(for: reader.caller.person)
        try noteShown(all, to: reader)
        return all
    }

    /// Audits the requests that a list shows.
    func noteShown(_ shown: [Asked], to reader: RecordReader) throws {
        for asked in shown {
            audit(asked, reader)
            try asked.request?.noteRead(reader)
        }
    }

    func audit(_ asked: Asked, _ reader: RecordReader) {
        guard let told = asked.told else { return }
        var note = AccessNote(.listing, of: told.patient, nil)
        // Else patients would hear that somebody read their records whenever they look here.
        if let patient = told.patient, reader.request.own.contains(patient) { note.step = .own }
        reader.trail.add(note, record: told.found.row.record)
    }
}

extension AccessControl {
    /// Files that several people must agree to hand out.
    package var releases: ReleaseService { services[ReleaseService.self] }
}

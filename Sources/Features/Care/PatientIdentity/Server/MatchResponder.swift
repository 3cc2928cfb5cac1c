import CairnKit

/// Whether another member may learn that a person is a patient here.
struct Disclosure: Sendable {
    private let access: AccessControl
    private let subjects: [Identifier]
    private let sensitive: [FoundRecord]
    private let isSensitiveOnly: Bool

    /// - Parameter patients: all of that person's. Copies do not count.
    init(of patients: [IndexedPatient], _ access: AccessControl) throws {
        self.access = access
        subjects = Set(patients.filter { !$0.isCopy }.compactMap(\.found.data.subject)).sorted()
        let records = try subjects.flatMap { try access.records.index.found(ofSubject: $0) }
            .filter { $0.data.share == nil }
        sensitive = records.filter { !$0.data.sensitivity.isEmpty }
        // Visits and appointments carry no label, and say nothing of what the care was for.
        let hasOrdinaryCare = records.contains {
            !$0.row.deleted && $0.data.sensitivity.isEmpty
                && SensitivityLabel.isClinical($0.row.type)
        }
        isSensitiveOnly =
            sensitive.contains { $0.row.type == "Patient" }
            || !sensitive.isEmpty && !hasOrdinaryCare
    }

    /// Any objection that speaks to the member's staff, or to the person who asks, forbids it,
    /// however little it covers.
    func isPermitted(to member: Identifier, asker: AccessCaller? = nil) throws -> Bool {
        try !isSensitiveOnly && !isOpposed(to: member, asker: asker)
    }

    /// Whether it is forbidden for a reason that tells the reader of no hidden record.
    func isEvidentlyForbidden(to member: Identifier, for reader: RecordReader) throws -> Bool {
        try isOpposed(to: member, asker: nil)
            || isSensitiveOnly && sensitive.allSatisfy(reader.mayRead)
    }

    private func isOpposed(to member: Identifier, asker: AccessCaller?) throws -> Bool {
        guard access.shares.lost.isEmpty else { return true }
        let staff = AccessCaller(
            person: member, member: member, roles: [.practitioner], attributes: [])
        return try subjects.contains { subject in
            try [staff, asker].compactMap { $0 }
                .flatMap { try access.rules.rules(of: subject, for: $0) }
                .contains { $0.kind == .objection && $0.isInForce(atMs: access.clock()) }
        }
    }
}

/// Tells another member whether a patient is registered here: a record id and a grade, no more.
struct MatchResponder: MemberCallHandler {
    let links: PatientLinks

    private var access: AccessControl { links.access }

    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        guard call.name == MatchQuestion.name else { return nil }
        let start = ContinuousClock.now
        let question: MatchQuestion = try call.question()
        guard question.demographics.isWithinLimits else {
            throw NodeError(.badRequest, "the demographics to match are too long")
        }
        guard links.index.isComplete else {
            throw NodeError(.unavailable, "this member is reindexing", hint: "try again later")
        }
        let match = try await match(question.demographics, for: try asker(question, call.member))
        // Hidden and unknown take equally long.
        try await Task.sleep(until: ResponseTimeQuantizer.next(after: .now, since: start))
        return MatchAnswer(match: match)
    }

    private func asker(_ question: MatchQuestion, _ member: Identifier) throws -> Caller {
        guard let id = Identifier(hex: question.person),
            let person = try PeopleDirectory(state: access.state).person(id),
            person.member == member,
            !person.knownRoles.isDisjoint(with: Permissions.treating.union([.patient]))
        else {
            throw NodeError(.forbidden, "only a member's patients and treating staff may ask")
        }
        return Caller(
            person: id, member: member, roles: person.knownRoles, tier: .bearer, key: nil,
            evidence: .zero)
    }

    func match(_ demographics: Demographics, for asker: Caller) async throws
        -> MatchAnswer.Match?
    {
        guard try access.environment().model != .optIn else { return nil }
        let own = IndexScope { [access] in try access.records.index.found($0).data.share == nil }
        let likely = try links.index.candidates(for: demographics, in: own).filter {
            $0.grade != .possible
        }
        guard let best = likely.first else { return nil }
        // An objection also protects the duplicates that nobody has merged yet.
        let patients = try likely.flatMap { try links.person(of: $0.patient.record) }
        let caller = try access.caller(asker)
        guard try Disclosure(of: patients, access).isPermitted(to: asker.member, asker: caller)
        else { return nil }
        let inUse =
            try links.person(of: best.patient.record).first { !$0.isCopy && !$0.isReplaced }
            ?? best.patient
        var note = AccessNote(.listing, of: inUse.found.data.subject, nil)
        note.records = [inUse.record]
        let treats = asker.roles.contains(where: Permissions.treating.contains)
        try await access.log.keep(
            AccessRequest(
                asker, purpose: treats ? .treat : .patrqt, workstation: "patient matching"),
            [note])
        return MatchAnswer.Match(
            record: "\(inUse.record)", grade: best.grade, score: best.comparison.score)
    }
}

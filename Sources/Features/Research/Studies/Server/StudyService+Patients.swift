package import CairnKit
import Consent
package import StudiesContract

/// What a patient can say.
package enum ResearchAnswer: String, Sendable, CaseIterable {
    case yes = "in"
    case no = "out"
    /// Removes an earlier choice.
    case standard = "default"
    case enrol, withdraw

    var isAboutTrial: Bool { self == .enrol || self == .withdraw }

    fileprivate var wire: WireResearchAnswer {
        switch self {
        case .yes, .enrol: .yes
        case .no, .withdraw: .no
        case .standard: .unspecified
        }
    }
}

/// What a patient said about research, and what follows from it.
struct ResearchStanding {
    struct Line {
        let study: Study
        let answer: PatientAnswer?
        let takesPart: Bool
        let isEnrolled: Bool
        /// When it used their data, the oldest first.
        let usesMs: [UInt64]
    }

    let isOptOut: Bool
    let general: PatientAnswer?
    /// Whether a consent rule keeps them out of all research.
    let objects: Bool
    /// The studies that this member approved, and those that concerned the patient before.
    let lines: [Line]
}

extension StudyService {
    /// The command that a patient or guardian signs.
    ///
    /// - Parameter study: `nil` for all research.
    package func command(_ answer: ResearchAnswer, subjects: [Identifier], study: Study?) throws
        -> StudyContractCommand
    {
        let tokens = try tokens(answer, subjects, study)
        return answer.isAboutTrial ? .enrol(tokens, answer.wire) : .choose(tokens, answer.wire)
    }

    /// Enters an answer from paper forms that patients signed.
    ///
    /// - Parameter recorder: a staff member or privacy officer of this member.
    /// - Returns: the patients whose own choice stays as it is.
    @discardableResult
    package func record(
        _ answer: ResearchAnswer, subjects: [Identifier], study: Study?, by recorder: Identifier
    ) async throws -> Set<Identifier> {
        guard answer != .enrol else {
            throw NodeError(.forbidden, "only the patient or a guardian can sign an enrolment")
        }
        let tokens = try tokens(answer, subjects, study)
        for start in stride(from: 0, to: tokens.count, by: PatientChoices.tokensMax) {
            let some = Array(tokens[start...].prefix(PatientChoices.tokensMax))
            let refusal = try await submit(
                answer.isAboutTrial
                    ? .enrol(some, answer.wire, recorder: recorder)
                    : .choose(some, answer.wire, recorder: recorder))
            if let refusal { throw Self.error(refusal) }
        }
        guard !answer.isAboutTrial else { return [] }
        return Set(
            try subjects.filter { subject in
                let entry = try self.answer(of: [subject], study?.id)
                guard entry?.isRecorded == true, answer == .yes, study != nil else {
                    return entry?.isRecorded == false
                }
                let general = try self.answer(of: [subject], nil)
                return PatientAnswer.resolve(general: general, specific: entry) == false
            })
    }

    private func tokens(_ answer: ResearchAnswer, _ subjects: [Identifier], _ study: Study?) throws
        -> [Identifier]
    {
        try requireActive()
        if let study, study.verdict(of: member) == nil {
            throw NodeError(.unprocessable, "\(try name(of: member)) is not part of this study")
        }
        guard answer.isAboutTrial else {
            return try subjects.map { try ResearchToken.choice($0, study?.id) }
        }
        guard let study, study.isTrial else {
            throw NodeError(
                .unprocessable, "this needs a study whose protocol is on the ledger",
                hint: "name a study that was proposed with --protocol")
        }
        let concerned = try subjects.filter { try answer == .enrol || isEnrolled($0, in: study) }
        guard answer == .withdraw || study.isEnrolling(at: member) else {
            throw NodeError(
                .conflict, "this trial is not open at \(try name(of: member))", hint: Self.showHint)
        }
        guard !concerned.isEmpty else {
            throw NodeError(
                .conflict, "the patient is not enrolled in this trial",
                hint: "`cairn study consent` shows enrolments")
        }
        return try concerned.map { try ResearchToken.enrolment($0, study) }
    }

    /// Whether a patient has signed an enrolment in a trial, and has not withdrawn.
    package func isEnrolled(_ subject: Identifier, in study: Study) throws -> Bool {
        try enrolment(of: subject, in: study)?.enrols(in: study.entry) ?? false
    }

    /// How many of this member's patients are enrolled in a trial. Blocking.
    package func enrolledCount(in study: Study) throws -> Int {
        let entries = try roster.subjects().compactMap { try enrolment(of: $0, in: study) }
        // A patient who is registered twice enrols both Patients with one signature.
        return Set(entries.filter { $0.enrols(in: study.entry) }).count
    }

    /// A patient's latest enrolment in a trial, or their withdrawal.
    package func enrolment(of subject: Identifier, in study: Study) throws
        -> WireResearchChoiceState?
    {
        guard study.isTrial else { return nil }
        let key = StateKey.enrolment(try ResearchToken.enrolment(subject, study), of: member)
        return try state.overlay.value(key, as: WireResearchChoiceState.self)
    }

    /// The answer of any of a person's merged Patients. A refusal comes first.
    private func answer(of subjects: [Identifier], _ study: Identifier?) throws -> PatientAnswer? {
        let answers = try subjects.compactMap { subject in
            let key = StateKey.choice(try ResearchToken.choice(subject, study), of: member)
            return try state.overlay.value(key, as: WireResearchChoiceState.self).map(
                PatientAnswer.init)
        }
        return answers.first { !$0.isIn } ?? answers.first
    }

    private func objections(of patient: ResearchPatient) throws -> [ResearchObjection] {
        try ([patient.row] + records.index.merged(with: patient.row).map(\.row))
            .flatMap { access.consents.given(about: $0.record) }.compactMap { id in
                try state.basis(id).flatMap { try ResearchObjection(id, $0, access) }
            }
    }

    /// Refuses if a study could not use this Patient even with their consent.
    package func requireEligible(_ patient: ResearchPatient, for study: Study) throws {
        try requireApproved(study)
        let assumed = try roster.participants(of: study, atMs: nowMs, consenting: patient.signsFor)
        guard assumed.subjects.contains(patient.subject) else {
            throw NodeError(
                .conflict, "the study could not use this patient's records even with a consent",
                hint: "look for an objection, also of a linked Patient, a label or an erasure")
        }
    }

    func standing(of patient: ResearchPatient) throws -> ResearchStanding {
        let subject = patient.subject
        let nowMs = nowMs
        let isOptOut = try state.overlay.research().isOptOut
        let subjects = try [subject] + records.index.merged(with: subject)
        let general = try answer(of: subjects, nil)
        let objections = try objections(of: patient)
        let used = try uses.uses(of: subject)
        // Only the roster follows links, and it is too slow to ask for every patient.
        let isLinked = try records.index.ask { try $0.entries(patient.row.record) }
            .contains { $0.parameter == "link" }
        let lines = try all().compactMap { study -> ResearchStanding.Line? in
            guard let verdict = study.verdict(of: member) else { return nil }
            let specific = try answer(of: subjects, study.id)
            let isOpen = verdict == .approved && !study.isOver
            var takesPart =
                isOpen && patient.sensitivity.isPermitted(by: study.classes)
                && PatientAnswer.resolve(general: general, specific: specific) ?? isOptOut
                && !objections.contains { $0.holds(against: study, atMs: nowMs) }
            if takesPart && isLinked || isOpen && subjects.count > 1 {
                takesPart = try !roster.participants(of: study, atMs: nowMs).subjects.isDisjoint(
                    with: subjects)
            }
            let line = ResearchStanding.Line(
                study: study, answer: specific, takesPart: takesPart,
                isEnrolled: try subjects.contains { try isEnrolled($0, in: study) },
                usesMs: used[study.id]?.map(\.atMs) ?? [])
            let isChosen = specific != nil && !study.isOver
            return isOpen || isChosen || line.isEnrolled || !line.usesMs.isEmpty ? line : nil
        }
        return ResearchStanding(
            isOptOut: isOptOut, general: general,
            objects: objections.contains { $0.holds(against: nil, atMs: nowMs) }, lines: lines)
    }
}

extension StudyService: IntentValidator {
    /// Tokens are public, so anybody could sign a choice under another patient's.
    package func validate(_ intent: Intent, _ stamps: [EStamp], _ reader: RecordReader?)
        async throws
    {
        guard intent.contract == Contracts.Name.studies.rawValue else { return }
        try requireActive()
        let command = try Wire.decode(
            WireStudyCommand.self, from: intent.command, what: "command",
            limitBytes: WireLimit.intentBytes)
        switch command.command {
        case .choose(let choices):
            try await require(choices, of: intent.author) { subject, studies in
                try ([nil] + studies.map(\.id)).map { try ResearchToken.choice(subject, $0) }
            }
        case .enrol(let choices):
            try await require(choices, of: intent.author) { subject, studies in
                try studies.filter { choices.answer == .no || $0.isEnrolling(at: member) }
                    .map { try ResearchToken.enrolment(subject, $0) }
            }
        default: return
        }
    }

    private func require(
        _ choices: WireResearchChoices, of author: Identifier,
        among tokens: (Identifier, [Study]) throws -> [Identifier]
    ) async throws {
        let studies = try all().filter { $0.verdict(of: member) != nil }
        let selves = try records.patients(ofPerson: author).map(\.record)
            .compactMap(records.index.subject(of:))
        let wards = try records.index.wards(of: author, atMs: Int64(clamping: access.clock())).keys
        var allowed = Set<Identifier>()
        for subject in selves + wards where try await decides(author, for: subject) {
            let named = try records.subjects(naming: author, mergedWith: subject)
            guard choices.answer == .no || named.contains(subject) else { continue }
            allowed.formUnion(try tokens(subject, studies))
        }
        guard choices.tokens.allSatisfy({ Identifier($0).map(allowed.contains) ?? false }) else {
            throw NodeError(
                .forbidden, "the signer is not authorised to make this choice for the patient",
                hint: "it must be signed by the patient, or by a guardian with no limit of scope")
        }
        for ward in wards
        where try tokens(ward, studies).contains(where: { choices.tokens.contains($0.bytes.field) })
        {
            try await access.note(.research, by: author, for: ward)
        }
    }

    /// A study may use any sensitivity class, so a guardian who is denied one may not decide.
    package func decides(_ person: Identifier, for subject: Identifier) async throws -> Bool {
        guard let speaker = try await records.authority.speaker(person, for: subject) else {
            return false
        }
        return speaker.capacity != .witnessed && speaker.except.isEmpty
    }
}

/// One of this member's patients, as a caller may deal with their research choices.
package struct ResearchPatient: Sendable {
    package let row: VersionRow
    package let subject: Identifier
    let sensitivity: Choice<Sensitivity>
    /// Whom the caller's signature speaks for: also the other registrations of a patient who was
    /// registered twice. Empty for staff.
    package let signsFor: [Identifier]

    var path: String { "/patients/\(row.fhirID)/research" }
}

extension StudyService {
    /// The Patient that a caller names. A hidden one, and another member's, is not found.
    package func patient(_ text: String, _ reader: RecordReader) async throws -> ResearchPatient {
        let caller = reader.request.caller
        let row = try reader.lookup.named(text, type: "Patient")
        guard row.type == "Patient", !row.deleted,
            let data = try records.index.found(record: row.record)?.data, data.share == nil,
            let subject = data.subject
        else { throw try state.missing("Patient", text) }
        var signsFor: [Identifier] = []
        if reader.request.own.contains(subject), try await decides(caller.person, for: subject) {
            let selves = try records.resources("Patient", ofPerson: caller.person).map(\.record)
                .compactMap(records.index.subject(of:))
            // Her choice holds for a merged Patient only for as long as the merge does.
            let named = try records.subjects(naming: caller.person, mergedWith: subject)
            signsFor = named.contains(where: selves.contains) ? selves : named
        } else if !caller.roles.contains(where: PatientChoices.recorders.contains) {
            throw NodeError(
                .forbidden, "research choices are for the patient, or a guardian with no limit",
                hint: "staff can record a choice from a signed paper form")
        }
        return ResearchPatient(
            row: row, subject: subject, sensitivity: data.sensitivity, signsFor: signsFor)
    }
}

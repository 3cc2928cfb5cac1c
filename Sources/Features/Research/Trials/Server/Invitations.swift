import CairnKit
import Studies
import StudiesContract

/// Where a patient stands with a trial.
enum TrialStatus: String, CaseIterable, Codable, Sendable {
    case candidate, invited, declined, enrolled, withdrawn
}

/// This member's invitations. No study's query or extract reaches them.
final class Invitations: Sendable {
    struct Invitation: PatientRecordValue {
        static let kind = "trial-invitation"

        /// Ledger ids: of the study, the Patient's record and the clinician.
        let study, patient, clinician: String
        let atMs: UInt64
        var declinedMs: UInt64?

        var filing: PatientFiling {
            PatientFiling(
                name: "\(study)/\(patient)", patient: Identifier(hex: patient),
                keys: ["\(study)/\(clinician)"])
        }
    }

    /// What became of one patient's part in a trial.
    struct Standing: Sendable {
        let patient: VersionRow
        let status: TrialStatus
        /// Since when; `nil` for a candidate.
        let atMs: UInt64?
        let invitation: Invitation?
    }

    private let access: AccessControl
    let store: PatientRecordStore<Invitation>

    init(_ context: NodeContext) {
        access = context.access
        store = PatientRecordStore(context)
    }

    private var studies: StudyService { access.services[StudyService.self] }

    /// The records of the Patients whom a clinician invited to a trial.
    func patients(of study: Study, invitedBy clinician: Identifier) async throws -> [Identifier] {
        try await store.all(withKey: "\(study.id)/\(clinician)")
            .compactMap { Identifier(hex: $0.value.patient) }
    }

    func standings(of patients: [FoundRecord], in study: Study) async throws -> [Standing] {
        var standings: [Standing] = []
        for patient in patients { standings.append(try await standing(of: patient, in: study)) }
        return standings
    }

    private func standing(of patient: FoundRecord, in study: Study) async throws -> Standing {
        let invitation = try await store.get("\(study.id)/\(patient.row.record)")?.value
        let signed = try patient.data.subject.flatMap { try studies.enrolment(of: $0, in: study) }
        let status: TrialStatus =
            if let signed {
                signed.enrols(in: study.entry) ? .enrolled : .withdrawn
            } else if let invitation {
                invitation.declinedMs == nil ? .invited : .declined
            } else { .candidate }
        return Standing(
            patient: patient.row, status: status,
            atMs: signed?.atMs ?? invitation?.declinedMs ?? invitation?.atMs, invitation: invitation
        )
    }

    /// Of the patients for whom the caller decides, those who were invited or have signed.
    func own(in study: Study, _ reader: RecordReader) async throws -> [Standing] {
        let caller = reader.request.caller
        let index = access.records.index
        guard caller.scope == nil else { return [] }
        var standings: [Standing] = []
        for subject in reader.request.own.sorted() {
            let patients = try index.records(ofSubject: subject, type: "Patient")
                .filter { !$0.deleted }.compactMap { try index.found(record: $0.record) }
            let concerned = try await self.standings(of: patients, in: study)
                .filter { $0.status != .candidate }
            guard !concerned.isEmpty, try await studies.decides(caller.person, for: subject) else {
                continue
            }
            standings += concerned
        }
        return standings
    }

    /// A patient is invited to a trial once.
    func invite(_ patient: Identifier, to study: Study, by clinician: Identifier) async throws {
        let invitation = Invitation(
            study: "\(study.id)", patient: "\(patient)", clinician: "\(clinician)",
            atMs: access.clock())
        try await store.update(invitation.filing.name) { $0 == nil ? invitation : nil }
    }

    func decline(_ patient: Identifier, _ study: Study) async throws {
        try await store.update("\(study.id)/\(patient)") { known in
            guard var invitation = known, invitation.declinedMs == nil else { return nil }
            invitation.declinedMs = access.clock()
            return invitation
        }
    }
}

extension Invitations: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        guard !reader.request.own.isEmpty, await store.gate.isOpen() else { return [] }
        var isInvited = false
        for subject in reader.request.own where !isInvited {
            isInvited = try await !store.all(ofSubject: subject).isEmpty
        }
        guard isInvited else { return [] }
        var notices: [Notice] = []
        for study in try studies.all() where study.isEnrolling(at: access.member) {
            notices += try await own(in: study, reader).filter { $0.status == .invited }.map {
                Notice(kind: .trialInvitation, atMs: $0.atMs ?? 0, about: "\(study.id)")
            }
        }
        return notices
    }

    func address(of notice: Notice) -> String? {
        notice.kind == .trialInvitation ? "/trials/\(notice.about)" : nil
    }
}

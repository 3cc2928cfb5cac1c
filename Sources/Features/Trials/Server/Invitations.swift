import AccessAudit
import AccessPolicy
import FeatureKit
import FoundationEssentials
import Identity
import LedgerCore
import NodeSupport
import Notifications
import RecordStore
import Studies
import StudiesContract
import Synchronization

/// Where a patient stands with a trial.
enum TrialStatus: String, Codable, Sendable {
    case candidate, invited, declined, enrolled, withdrawn
}

/// This member's invitations. They are no records, for a study's queries and extracts reach those.
final class Invitations: Sendable {
    static let folderName = "trial-invitations"
    static let formerFolder = StoreDeclaration(folderName, .legacy)

    struct Invitation: Codable, Sendable {
        /// Ledger ids: of the study, the Patient's record and the clinician.
        let study, patient, clinician: String
        let atMs: UInt64
        var declinedMs: UInt64?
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
    private let folder: SealedFolder
    private let all: Mutex<[Identifier: Invitation]>

    init(_ context: NodeContext) throws {
        access = context.access
        let folder = SealedFolder(
            "\(context.access.directory.path)/\(Self.folderName)", context.identity)
        var all: [Identifier: Invitation] = [:]
        for name in try folder.names() {
            all[name] = folder.read(name).flatMap {
                try? JSONDecoder().decode(Invitation.self, from: Data($0))
            }
        }
        self.folder = folder
        self.all = Mutex(all)
    }

    private var studies: StudyService { access.services[StudyService.self] }

    /// The records of the Patients whom a clinician invited to a trial.
    func patients(of study: Study, invitedBy clinician: Identifier) -> [Identifier] {
        let ids = ("\(study.id)", "\(clinician)")
        return all.withLock { $0.values.filter { ($0.study, $0.clinician) == ids } }
            .compactMap { Identifier(hex: $0.patient) }
    }

    func standing(of patient: FoundRecord, in study: Study) throws -> Standing {
        let invitation = all.withLock { $0[study.id.derived(patient.row.record.bytes)] }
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
        let (caller, index) = (reader.request.caller, access.records.index)
        guard caller.scope == nil else { return [] }
        var standings: [Standing] = []
        for subject in reader.request.own.sorted() {
            let concerned = try index.records(ofSubject: subject, type: "Patient")
                .filter { !$0.deleted }.compactMap { try index.found(record: $0.record) }
                .map { try standing(of: $0, in: study) }.filter { $0.status != .candidate }
            guard !concerned.isEmpty, try await studies.decides(caller.person, for: subject) else {
                continue
            }
            standings += concerned
        }
        return standings
    }

    /// A patient is invited to a trial once.
    func invite(_ patient: Identifier, to study: Study, by clinician: Identifier) throws {
        try update(patient, study) {
            $0
                ?? Invitation(
                    study: "\(study.id)", patient: "\(patient)", clinician: "\(clinician)",
                    atMs: access.clock())
        }
    }

    func decline(_ patient: Identifier, _ study: Study) throws {
        try update(patient, study) {
            var invitation = $0
            invitation?.declinedMs = $0?.declinedMs ?? access.clock()
            return invitation
        }
    }

    private func update(
        _ patient: Identifier, _ study: Study, _ change: (Invitation?) -> Invitation?
    ) throws {
        let name = study.id.derived(patient.bytes)
        try all.withLock { all in
            guard let invitation = change(all[name]) else { return }
            try folder.write([UInt8](try JSONEncoder().encode(invitation)), as: name)
            all[name] = invitation
        }
    }
}

extension Invitations: ErasureParticipant {
    func erase(_ records: [Identifier], for erasure: Digest) throws {
        let erased = Set(records.map { "\($0)" })
        try all.withLock { all in
            for (name, invitation) in all where erased.contains(invitation.patient) {
                try folder.remove(name)
                all[name] = nil
            }
        }
    }
}

extension Invitations: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        guard !reader.request.own.isEmpty, all.withLock({ !$0.isEmpty }) else { return [] }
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

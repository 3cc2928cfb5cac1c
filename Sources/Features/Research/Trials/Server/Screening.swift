import CairnKit
import Cohorts
import Studies

/// Finds this member's candidates for one of its clinicians. Nothing of it leaves the member.
final class Screening: Sendable {
    /// Who may see candidates and invite them.
    static let clinicians: Set<Role> = [.practitioner, .nurse]
    /// Each is an audited read of a Patient.
    static let patientsMax = 100

    private let access: AccessControl
    private let invitations: Invitations
    /// By study, the last screening that entered the access logs.
    private let logged = Mutex<[Identifier: Digest]>([:])

    init(_ context: NodeContext, _ invitations: Invitations) {
        access = context.access
        self.invitations = invitations
    }

    /// A trial's researcher never screens for it, whatever other roles they hold.
    static func mayScreen(_ caller: Caller, for trial: Trial) -> Bool {
        trial.isOpen && !clinicians.isDisjoint(with: caller.roles)
            && caller.person != trial.study.researcher
    }

    /// Those who are eligible or whom the caller invited, the candidates first. A colleague's
    /// invitation alone lists nobody: it may rest on a record that is hidden from the caller.
    func patients(for trial: Trial, _ reader: RecordReader) async throws -> [Invitations.Standing] {
        let study = trial.study
        let index = access.records.index
        let eligible = try await eligible(for: trial, reader)
            .flatMap { try index.records(ofSubject: $0, type: "Patient") }.map(\.record)
        let invited = try await invitations.patients(
            of: study, invitedBy: reader.request.caller.person)
        let found = try Set(eligible + invited)
            .compactMap { try index.current(record: $0) }
            .compactMap { try reader.referenced(type: "Patient", id: $0.fhirID) }
        return try await invitations.standings(of: found, in: study).sorted { $0.rank < $1.rank }
    }

    /// Invites nobody unless all are eligible now.
    func invite(_ ids: [String], to trial: Trial, _ reader: RecordReader) async throws {
        guard (1...Self.patientsMax).contains(ids.count) else {
            throw NodeError(.badRequest, "patients must have 1 to \(Self.patientsMax) ids")
        }
        let eligible = try await eligible(for: trial, reader)
        let found = try ids.enumerated().map { place, id in
            let patient = try reader.referenced(
                type: "Patient", id: String(id.trimmingPrefix("Patient/")))
            guard let patient, patient.data.subject.map(eligible.contains) == true,
                try reader.authorize(.listing, patient)
            else {
                throw NodeError(
                    .conflict,
                    (ids.count == 1 ? "this patient" : "patient \(place + 1) of \(ids.count)")
                        + " is not a candidate for this trial",
                    hint: "nobody was invited; look at the candidates again")
            }
            return patient.row.record
        }
        for patient in found {
            try await invitations.invite(patient, to: trial.study, by: reader.request.caller.person)
        }
    }

    private func eligible(for trial: Trial, _ reader: RecordReader) async throws -> Set<Identifier>
    {
        let study = trial.study
        let studies = access.services[StudyService.self]
        guard trial.isOpen else {
            throw NodeError(
                .conflict, "this trial is not open at your member",
                hint: "`cairn study show \(study.id)` has its status and approvals")
        }
        guard Self.mayScreen(reader.request.caller, for: trial) else {
            throw NodeError(.forbidden, "a trial's researcher cannot see or invite its candidates")
        }
        let participants = try studies.participants(of: study)
        // The same patients are logged once a day, not with every reload of the page.
        let day = CivilDate.dayNumber(ms: access.clock())
        let use = Digest.sha256(participants.version.bytes + "screening \(day)".utf8)
        if logged.withLock({ $0[study.id] }) != use {
            try await studies.recordUse(of: participants, query: use)
            logged.withLock { $0[study.id] = use }
        }
        return try trial.criteria.eligibility(in: study).patients(among: participants, reader)
    }
}

extension Invitations.Standing {
    fileprivate var rank: (Int, String) { (status == .candidate ? 0 : 1, patient.fhirID) }
}

import CairnKit
import Prescriptions

extension Notice.Kind {
    /// The `about` of each is the `Patient/id` of the appointment's patient.
    static let appointments = [appointmentReminder, appointmentMoved, appointmentCancelled]

    static let appointmentReminder = appointment("reminder", "An appointment begins within a day")
    static let appointmentMoved = appointment("moved", "An appointment was moved")
    static let appointmentCancelled = appointment("cancelled", "An appointment was cancelled")

    private static func appointment(_ name: String, _ headline: String) -> Notice.Kind {
        Notice.Kind("appointment-\(name)", headline: headline) {
            "\(headline.lowercased()): cairn search 'Appointment?patient=\($0)'"
        }
    }
}

/// Holds the state that this feature's pages share, and tells patients of their appointments.
final class CareService: RecordNoticeSource {
    /// Locks held from the check that a time, a bed or a patient is free until the write, and
    /// while a reader's recall list is brought up to date.
    let turns = KeyedMutex()
    let drafts: PatientRecordStore<ConsultationDraft>
    let recalls: KeptRecalls
    let doses: DueDoses

    init(_ context: NodeContext) {
        drafts = PatientRecordStore(context)
        recalls = KeptRecalls(context.records.index)
        doses = DueDoses(context)
    }

    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        let living = try reader.request.own.sorted().filter {
            try !reader.access.isDeceased(subject: $0)
        }
        guard !living.isEmpty else { return [] }
        let now = Int64(clamping: nowMs)
        let leadMs = Duration.days(1).signedMs
        let clauses: [IndexClause] = [
            .subject(anyOf: living), .status(["booked", "cancelled"]), CopyMark.absent,
            .date(
                parameter: "date",
                anyOf: [DateMatch(.greaterOrEqual, lowMs: now - leadMs, highMs: now - leadMs)]),
        ]
        let found = try reader.find("Appointment", clauses, limit: .max)
        var notices = [Notice]()
        for stored in try await reader.readable(found.map(\.row)).versions {
            let record = try CareRecord(stored)
            guard let patient = record.patientID else { continue }
            func add(_ kind: Notice.Kind, atMs ms: Int64) {
                notices.append(
                    Notice(kind: kind, atMs: UInt64(clamping: ms), about: "Patient/\(patient)"))
            }
            let isCancelled = record.reading.state == "cancelled"
            if !isCancelled, let startMs = record.bookedStart?.ms,
                (now...now + leadMs).contains(startMs)
            {
                add(.appointmentReminder, atMs: max(startMs - leadMs, stored.row.lastUpdatedMs))
            }
            if let ms = try await changedMs(record, isCancelled: isCancelled, reader.records) {
                add(isCancelled ? .appointmentCancelled : .appointmentMoved, atMs: ms)
            }
        }
        return notices
    }

    /// When staff cancelled an appointment, or last gave it another time or clinician. This comes
    /// from its history, so it holds for FHIR and HL7 writes too.
    private func changedMs(_ record: CareRecord, isCancelled: Bool, _ records: Records) async throws
        -> Int64?
    {
        guard !isCancelled || record.json.extensions(OwnAppointments.cancelledBy).isEmpty else {
            return nil
        }
        var newer = record
        for row in try records.index.history(record: record.stored.row.record)
        where row.version < record.stored.row.version && !row.deleted {
            let stored: StoredVersion? = await FailureLog.attempt("reading an earlier appointment")
            {
                try await records.open(row, for: .rule, isDecided: true)
            }
            guard let stored, stored.sidecar.patient == record.stored.sidecar.patient else { break }
            let older = try CareRecord(stored)
            let people = [older, newer].map {
                $0.clinician?.identifier?.value ?? $0.clinician?.literal
            }
            let isMoved = older.bookedStart?.ms != newer.bookedStart?.ms || people[0] != people[1]
            if isCancelled ? older.reading.state != "cancelled" : isMoved {
                return newer.stored.row.lastUpdatedMs
            }
            newer = older
        }
        return nil
    }

    func address(of notice: Notice) -> String? {
        Notice.Kind.appointments.contains(notice.kind)
            ? "/patients/\(notice.about.trimmingPrefix("Patient/"))/appointments" : nil
    }
}

import AccessAudit
import Contracts
import Identity
import LedgerCore
import NodeSupport
package import RecordStore
import SearchIndex

/// What staff reach beyond the patients whom they treat: their own entries, and any one chart for
/// which they give a reason.
extension RecordReader {
    /// How much of a chart is closed to the caller until they give a reason.
    package enum Closure: Sendable { case whole, sensitive }

    /// Whether the caller could open a chart with a reason. An application cannot give one.
    package var mayOpenCharts: Bool {
        environment.needsRelationship && caller.member == access.member && caller.isClinical
            && request.caller.scope == nil && access.hold(on: caller.person) == nil
    }

    /// A copy for a search by name or number, in which a clinician finds the chart to open.
    package func forFinding() -> RecordReader { mayOpenCharts ? forRegistration() : self }

    /// What a reason would open of a Patient's chart, whatever a local one has; `nil` for nothing.
    package func closure(of patient: VersionRow) throws -> Closure? {
        guard mayOpenCharts, let data = try records.index.found(record: patient.record)?.data,
            let subject = data.subject, !request.own.contains(subject)
        else { return nil }
        guard data.share == nil else { return try awaitsTeam(copiesOf: subject) ? .whole : nil }
        let subjects = try [subject] + mergedSubjects(with: data)
        func treats(isNamed: Bool) throws -> Bool {
            try subjects.contains {
                try access.treatment(of: $0, by: caller, isNamed: isNamed) != nil
            }
        }
        return try treats(isNamed: true) ? nil : treats(isNamed: false) ? .sensitive : .whole
    }

    /// Whether another member has shared records that the caller would read if they treated her.
    private func awaitsTeam(copiesOf subject: Identifier) throws -> Bool {
        guard
            try access.subjects(ofPersonWith: subject)
                .allSatisfy({ try access.treatment(of: $0, by: caller) == nil })
        else { return false }
        return try records.index.found(ofSubject: subject).contains {
            try $0.data.share != nil && judge($0, .read).decision.missing.contains(.relationship)
        }
    }

    /// A copy for a page about one patient, which knows whether the caller is named in her care.
    package func forChart(of patient: VersionRow) throws -> RecordReader {
        var reader = self
        reader.isNamedInCare =
            try mayOpenCharts && records.index.found(record: patient.record)?.data.share == nil
            && closure(of: patient) == nil
        return reader
    }

    /// Whether the member's policy may hide some of a patient's records from a member of its staff.
    package var isLimitedByPolicy: Bool {
        caller.isStaff
            && (environment.needsRelationship && !isNamedInCare || !environment.restricted.isEmpty)
    }

    /// Opens the rest of a chart to a doctor who checks a medicine against it, since a pregnancy or
    /// an HIV medicine must not be missed. The prescription would name them in any case.
    ///
    /// - Returns: whether the chart is open to the caller for that reason.
    package func openForPrescribing(_ patient: VersionRow) throws -> Bool {
        guard caller.roles.contains(.practitioner) else { return false }
        if try closure(of: patient) != nil {
            try openChart(ofPatient: patient.fhirID, because: .prescribing)
        }
        return try records.index.subject(of: patient.record).flatMap {
            access.openings.reason(for: $0, by: caller.person, nowMs: access.clock())
        } == .prescribing
    }

    /// Whether the caller can read a Patient only after giving a reason.
    package func needsReason(forPatient id: String) throws -> Bool {
        guard mayOpenCharts, let found = try records.index.found(type: "Patient", fhirID: id),
            !found.row.deleted
        else { return false }
        return try !mayRead(found) && forRegistration().mayRead(found)
    }

    /// Puts the caller on a patient's treating team for a shift. Objections and role limits hold.
    ///
    /// - Throws: `NodeError.notFound` if the Patient is absent or hidden from the caller.
    package func openChart(ofPatient id: String, because reason: OpeningReason) throws {
        guard OpeningReason.choices.contains(reason) else {
            let choices = OpeningReason.choices.map(\.rawValue).joined(separator: ", ")
            throw NodeError(.badRequest, "the reason must be one of \(choices)")
        }
        guard mayOpenCharts else {
            _ = try require(.read, type: "Patient", id: id)
            return
        }
        if let found = try records.index.found(type: "Patient", fhirID: id),
            let subject = found.data.subject, try forRegistration().mayRead(found)
        {
            access.openings.add(reason, for: subject, by: caller.person, nowMs: access.clock())
        }
        // Its audit event has the reason.
        _ = try require(.read, type: "Patient", id: id)
    }

    /// The error for a record that is absent, or hidden in a way that must not show.
    func absence(_ type: String, _ id: String) throws -> NodeError {
        let error = try records.state.missing(type, id)
        guard type == "Patient", error.code == .notFound, mayOpenCharts else { return error }
        return NodeError(
            .notFound, error.message,
            hint:
                "if you do not treat this patient, search in the console or run `cairn open-chart`")
    }

    /// Whether the caller wrote a record's current version lately, and so may read it back.
    func isOwnEntry(_ row: VersionRow) throws -> Bool {
        // The desks change these without being shown what they are about.
        let isPassedOn =
            row.version > 1 && ["Appointment", "Encounter", "Invoice"].contains(row.type)
        guard environment.needsRelationship, caller.member == access.member, !isPassedOn,
            try row.lastUpdatedMs + Int64(clamping: access.treatmentMs)
                >= Int64(clamping: access.clock())
        else { return false }
        return try RoleMark.isWritten(
            by: caller.person, records.index.ask { try $0.entries(row.record) })
    }
}

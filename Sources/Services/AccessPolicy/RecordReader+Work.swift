import AccessAudit
import Contracts
import Identity
import LedgerCore
package import RecordStore

/// What staff need for their work, although their member limits them to the patients whom they
/// treat, or restricts a class. A patient's objection still holds.
extension RecordReader {
    /// A copy for the front desk's pages, which list and change all appointments and visits. They
    /// MUST NOT show more than the time and the people of one for which `hidesReasons` holds.
    package func forReception() -> RecordReader {
        var reader = self
        reader.deskTypes = ["Appointment", "Encounter"]
        return reader
    }

    /// A copy that also lists and settles all invoices. The items of one for which `hidesReasons`
    /// holds MUST NOT be named.
    package func forCashDesk() -> RecordReader {
        var reader = forReception()
        reader.deskTypes.insert("Invoice")
        return reader
    }

    /// A copy for the forms that begin a treatment, which need the patient's demographics before.
    package func forRegistration() -> RecordReader {
        var reader = self
        reader.registers = true
        return reader
    }

    /// A copy for recall lists, which are about the patients whom nobody has seen lately. It reads
    /// no further sensitive records. Each patient who is shown MUST go to `noteRecalled`.
    package func forRecalls() -> RecordReader {
        var reader = self
        reader.recalls = true
        return reader
    }

    /// A copy for the medication round, which lists all that an inpatient is to be given.
    package func forRound() -> RecordReader {
        var reader = self
        reader.isForRound = true
        return reader
    }

    /// A copy for the pharmacy's pages, where a recall or a correction must find any dispense.
    package func forCounter() -> RecordReader {
        var reader = self
        reader.isForCounter = caller.roles.contains(.pharmacist) && request.caller.scope == nil
        return reader
    }

    /// A copy that needs no treatment relationship, for what the node finishes in the caller's name
    /// or sends to an approved receiver. What it reads MUST NOT be shown to the caller.
    package var beyondTreatingTeam: RecordReader {
        var reader = self
        reader.environment.needsRelationship = false
        reader.hidesUnknown = false
        return reader
    }

    /// Whether the caller reads a version only because this reader is for a desk.
    package func hidesReasons(of stored: StoredVersion) throws -> Bool {
        guard mayHide, deskTypes.contains(stored.row.type) else { return false }
        guard var data = try records.index.found(record: stored.row.record)?.data else {
            return true
        }
        data.entries = try RoleMark.entries(of: stored)
        var plain = self
        plain.deskTypes = []
        if isOnlyClerk { plain.environment.needsRelationship = false }
        return try !plain.decide(data, .read).isPermitted
    }

    /// Whether the caller's only role with records is that of a registration clerk.
    var isOnlyClerk: Bool {
        caller.roles.filter(Role.recordAuthors.contains) == [.registrationClerk]
    }

    /// What everybody who treats a patient reads, even if it is sensitive and they are not named.
    private static let safetyTypes: Set = ["AllergyIntolerance", "Flag", "Patient"]
    /// The same for a pharmacist.
    private static let pharmacyTypes: Set = [
        "DetectedIssue", "MedicationDispense", "MedicationRequest", "MedicationStatement",
    ]

    /// Whether a record belongs to work that goes on long after a visit: billing, recalls, the
    /// pharmacy's counter and the intake queue.
    private func isOfWork(_ data: AccessedData) -> Bool {
        if isForQueue, ["Patient", "Task"].contains(data.type) { return true }
        if isForCounter, data.type == "MedicationDispense" { return true }
        guard data.sensitivity.isEmpty, request.caller.scope == nil else { return false }
        let isBilling = data.type == "Coverage" || RoleLimits.billing.contains(data.type)
        return recalls || environment.unlimitedTypes.contains(data.type)
            || isBilling && caller.roles.contains(.registrationClerk)
    }

    /// Whether a record waits for the caller, or is a result in a report that does.
    private func isWaiting(_ data: AccessedData) throws -> Bool {
        guard let subject = data.subject else { return false }
        let waiting = access.waitingWork.records(
            of: subject, for: caller.person, holding: caller.roles, nowMs: access.clock())
        if waiting.contains(data.record) { return true }
        guard data.type == "Observation" else { return false }
        return try waiting.flatMap { record in
            try ["result", "has-member"].flatMap { try records.index.references($0, of: record) }
        }.contains {
            try records.index.current(type: $0.type, fhirID: $0.id)?.record == data.record
        }
    }

    /// The member's policy as it applies to the caller's work with a record.
    func policy(for data: AccessedData, _ operation: AccessOperation) throws -> PolicyEnvironment {
        var environment = environment
        guard mayHide, operation != .export, caller.member == access.member, caller.isStaff else {
            return environment
        }
        if Self.safetyTypes.contains(data.type) || deskTypes.contains(data.type)
            || caller.roles.contains(.pharmacist) && Self.pharmacyTypes.contains(data.type)
        {
            environment.needsNaming = false
        }
        if environment.needsNaming, !data.sensitivity.isEmpty, try isWaiting(data) {
            environment.needsNaming = false
        }
        if isOfWork(data) { environment.needsRelationship = false }
        if data.type == "Patient" {
            // An application gets no register of all patients through a clerk's desk.
            if registers || isOnlyClerk && request.caller.scope == nil {
                environment.needsRelationship = false
            }
        } else if deskTypes.contains(data.type) {
            if data.share == nil || data.sensitivity.isEmpty { environment.limitsRoles = false }
            environment.restricted = .none
            if isOnlyClerk { environment.needsRelationship = false }
        } else if data.sensitivity.isForbidden(by: environment.restricted)
            || environment.needsNaming && !data.sensitivity.isEmpty,
            try NeedToKnow(data, self)?.applies() == true
        {
            environment.restricted = .none
            environment.needsNaming = false
        }
        return environment
    }
}

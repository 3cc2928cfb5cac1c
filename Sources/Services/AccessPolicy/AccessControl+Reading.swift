package import AccessAudit
package import Contracts
package import Identity
package import LedgerCore
import LedgerRuntime
package import RecordStore
import Synchronization

extension AccessControl {
    /// A trail that collects one request's reads and stores them as audit events.
    package func trail() -> AccessTrail {
        let address = addressee.withLock { $0.address }
        return AccessTrail { [log] in try await log.keep($0, try $1.map(address)) }
    }

    /// A view of the records as one caller sees them, under the current rules.
    ///
    /// - Parameter request: its own, ward and SMART launch patients are filled in here.
    package func reader(
        _ request: AccessRequest, _ trail: AccessTrail, _ records: Records
    ) throws -> RecordReader {
        let moment = rules.changes
        var request = request
        let own = try own(request.caller)
        request.own = Set(own.keys)
        request.unseen = own.filter { !$0.value.isEmpty }
        request.only = try request.caller.scope?.patient.flatMap {
            try records.index.found(type: "Patient", fhirID: $0)?.data.subject
        }
        let caller = try self.caller(request.caller)
        let environment = try self.environment(for: request)
        let hasCopies = shares.mayHaveCopies
        let isHeld = hold(on: caller.person) != nil
        let mayHide =
            environment.needsRelationship || !environment.restricted.isEmpty || rules.mayForbid
            || !request.unseen.isEmpty || environment.limitsRoles && RoleLimits.apply(to: caller)
        let hidesUnknown =
            try !environment.needsRelationship && recordsAwaitingPatients(atMost: 1) > 0
            && !reachesAllPatients(request)
        let seesAll =
            caller.member == member && caller.isStaff && request.caller.scope == nil && !mayHide
            && !shares.hasHadCopies && !isHeld && !hidesUnknown
        var reader = RecordReader(
            request: request, records: records, access: self, trail: trail, caller: caller,
            environment: environment, moment: moment, seesAll: seesAll, mayHide: mayHide,
            leaseError: hasCopies ? try silence() : nil,
            sensitiveLeaseError: hasCopies ? try silence(isSensitive: true) : nil,
            steps: isHeld ? [.scope, .emergency] : AccessStep.allCases)
        reader.hidesUnknown = hidesUnknown
        if let client = request.caller.scope?.client, rules.mayForbid {
            reader.isApplication = try !isTreatment(Receiver(.application, client))
        }
        return reader
    }

    /// The policy environment as it applies to one caller.
    package func environment(for request: AccessRequest) throws -> PolicyEnvironment {
        var environment = try environment()
        if environment.needsRelationship, try reachesAllPatients(request) {
            environment.needsRelationship = false
            environment.needsNaming = false
        }
        return environment
    }

    /// Whether somebody does a privacy officer's work at this member. The administrators stand in
    /// where it has no officer, or only the person whom a matter is about.
    package func actsAsOfficer(_ caller: Caller, about person: Identifier? = nil) throws -> Bool {
        guard caller.member == member, caller.person != person else { return false }
        guard !caller.holds(.privacyOfficer) else { return true }
        return try caller.holds(.administrator)
            && !PeopleDirectory(state: state).staff(and: []).contains {
                $0.member == member && $0.knownRoles.contains(.privacyOfficer) && $0.id != person
            }
    }

    /// Interfaces and service accounts are on no treating team, and a sole clinician is on all.
    private func reachesAllPatients(_ request: AccessRequest) throws -> Bool {
        let grants = request.caller.scope?.grants ?? []
        let isService = !grants.isEmpty && grants.allSatisfy { $0.context == "system" }
        return try request.isInterface || isService
            || soleClinician.person(in: state) == request.caller.person
    }

    /// The patients that a person is, or acts for, at this member, with the classes of their
    /// sensitive data that a guardian does not see.
    package func own(_ caller: Caller) throws -> [Identifier: Choice<Sensitivity>] {
        guard caller.member == member else { return [:] }
        var own =
            try caller.holds(.guardian)
            ? records.index.wards(of: caller.person, atMs: Int64(clamping: clock())) : [:]
        if caller.holds(.patient) {
            for row in try records.patients(ofPerson: caller.person) {
                if let subject = try records.index.subject(of: row.record) {
                    own[subject] = Choice.none
                }
            }
        }
        return own
    }

    /// The custodian of a copy, who is told of the read; `nil` for a local record.
    package func custodian(of found: FoundRecord) -> Identifier? {
        found.data.share.flatMap(shares.share).flatMap { Identifier($0.custodian) }
    }

    /// The audit note for an officer's look at a record, which needs no access decision. That of a
    /// copy goes to its custodian, where the patient sees it.
    package func note(_ kind: AccessNote.Kind, about row: VersionRow) throws -> AccessNote {
        let found = try records.index.found(record: row.record)
        var note = AccessNote(kind, of: found?.data.subject, nil)
        note.custodian = found.flatMap(custodian)
        if note.custodian != nil { note.records = [row.record] }
        return note
    }
}

extension AccessControl {
    /// A reader with a person's current roles, for delivering notifications.
    ///
    /// Their keys are not checked, so that a person who lost theirs is told of a new one.
    ///
    /// - Returns: `nil` if they have left.
    package func listener(
        _ person: Identifier, _ purpose: PurposeOfUse
    ) throws -> RecordReader? {
        guard let known = try PeopleDirectory(state: state).person(person),
            known.member == member, !known.knownRoles.isEmpty
        else { return nil }
        // They may have lost the role that allowed this purpose.
        let purposes = PurposeOfUse.own(of: known.knownRoles)
        let purpose = purposes.contains(purpose) ? purpose : purposes.first ?? purpose
        let caller = Caller(
            person: person, member: member, roles: known.knownRoles, tier: .bearer, key: nil,
            evidence: .zero)
        return try reader(
            AccessRequest(caller, purpose: purpose, workstation: "notices"), trail(), records)
    }
}

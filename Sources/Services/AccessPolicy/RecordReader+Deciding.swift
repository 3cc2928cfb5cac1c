package import AccessAudit
package import Contracts
import Identity
package import LedgerCore
package import RecordStore

extension RecordReader {
    /// Decides about a record and leaves a note; gives whether it is permitted.
    package func note(
        _ kind: AccessNote.Kind, _ found: FoundRecord, _ operation: AccessOperation = .read
    ) throws -> Bool {
        let (decision, subject) = try judge(found, operation)
        // A guardian counts the patient's receipts, and would learn that there is such a record.
        guard decision.isPermitted || subject.flatMap({ request.unseen[$0] }) == nil else {
            trail.add(AccessNote(.refusal, of: nil, nil))
            return false
        }
        var note = AccessNote(decision.isPermitted ? kind : .refusal, of: subject, decision)
        note.custodian = custodian(of: found)
        trail.add(note, record: found.row.record)
        return decision.isPermitted
    }

    /// Whether the caller has no role but these.
    var isPatientOrGuardian: Bool { caller.roles.allSatisfy { $0 == .patient || $0 == .guardian } }

    /// Of a copy, the member that keeps the record: it is told of the read.
    package func custodian(of found: FoundRecord) -> Identifier? {
        found.data.share.flatMap(access.shares.share).flatMap { Identifier($0.custodian) }
    }

    /// Takes note that something was not there, where that could also mean hidden: both leave a
    /// receipt, which takes longer than all the rest.
    package func noteAbsence() {
        if !seesAll { trail.add(AccessNote(.refusal, of: nil, nil)) }
    }

    /// What is decided about a record, and whom it is about.
    package func judge(
        _ found: FoundRecord, _ operation: AccessOperation
    ) throws -> (decision: AccessDecision, subject: Identifier?) {
        // Only its feature gives it to anybody.
        if found.row.isPrivate { return (.shareOver, nil) }
        guard found.row.type == "Binary" else {
            return (try decide(found.data, operation), found.data.subject)
        }
        let own = try decide(found.data, operation)
        // A credential that reaches no files reaches none through a record.
        if own.step == .scope { return (own, nil) }
        guard var naming = try records.readers(of: found.row) else {
            // It is withheld, and no basis opens it.
            var reader = self
            reader.steps = []
            return (try reader.decide(found.data, operation), nil)
        }
        if let share = found.data.share {
            // What came under one consent may be reached by another one, as the record is.
            guard own.isPermitted || access.isShared(share) else { return (own, nil) }
            naming.removeAll { $0.data.share == nil }
        }
        var refused: (AccessDecision, Identifier?)?
        // Of the records that name a file, its scope says nothing: they must be within reach.
        let around = doing(request.interactions.union(.reading))
        for record in naming {
            let decision = try around.decide(record.data, operation)
            if decision.isPermitted { return (decision, record.data.subject) }
            refused = refused ?? (decision, record.data.subject)
        }
        if let refused { return refused }
        // No record names it, any more or yet. Nobody can say whom it is about, so that where
        // something may be hidden it is its author's alone, whomever they treat. So it is for an
        // application that was opened for one patient.
        let isCopy = found.data.share != nil
        guard mayHide || request.only != nil || isCopy else { return (own, nil) }
        let isAuthors = try records.index.isAuthor(caller.person, of: found.row)
        // What another member keeps was shared with the record that named it.
        if isCopy { return (isAuthors ? own : AccessDecision.shareOver, nil) }
        // Nor do those know it who agreed that it is handed out.
        var reader = self
        reader.granted = []
        return (try reader.decide(found.data, operation, needsRelationship: !isAuthors), nil)
    }

    func decide(
        _ data: AccessedData, _ operation: AccessOperation, needsRelationship: Bool? = nil
    ) throws -> AccessDecision {
        var house = house
        if let needsRelationship { house.needsRelationship = needsRelationship }
        // Consents to sensitive data are the ones that must not be read by after their end.
        if sensitiveSilence != nil, data.share != nil, !data.sensitivity.isEmpty {
            house.isCurrent = false
        }
        if isForQueue, data.type == "Task", data.judgedIn == 0 {
            house.restricted.bits &= ~Sensitivity.restricted.bit
        }
        // A guardian who works here sees no more of what is kept from them by that.
        if let classes = data.subject.flatMap({ request.unseen[$0] }) {
            house.restricted.bits |= classes.bits
        }
        let decision = try access.decide(
            data, operation, for: request, caller, at: house, since: moment, granted: granted,
            steps: steps)
        return try linkedRefusal(of: data, operation, despite: decision) ?? decision
    }
}

extension RecordReader {
    /// Waits for the next full step since a question was there. Who sees all does not wait: there
    /// is nothing to be told from the time.
    package func waitForStep(since start: ContinuousClock.Instant) async {
        guard !seesAll else { return }
        // It ends early where the client is gone or the node stops: then nobody measures.
        try? await Task.sleep(
            until: ResponseTimeQuantizer.next(after: .now, since: start), clock: .continuous)
    }
}

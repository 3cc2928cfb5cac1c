package import AccessAudit
package import Contracts
import Identity
package import LedgerCore
package import RecordStore

extension RecordReader {
    /// Decides access to a record and audits it; returns whether it is permitted.
    package func authorize(
        _ kind: AccessNote.Kind, _ found: FoundRecord, _ operation: AccessOperation = .read
    ) throws -> Bool {
        let (decision, subject) = try judge(found, operation)
        // A guardian could count the patient's audit events and infer the hidden record.
        guard decision.isPermitted || subject.flatMap({ request.unseen[$0] }) == nil else {
            trail.add(AccessNote(.refusal, of: nil, nil))
            return false
        }
        let kind = egress != nil && kind == .opening ? .export : kind
        var note = AccessNote(decision.isPermitted ? kind : .refusal, of: subject, decision)
        note.custodian = access.custodian(of: found)
        try audit(note, of: found)
        return decision.isPermitted
    }

    /// Whether the caller has no role other than patient or guardian.
    var isPatientOrGuardian: Bool { caller.roles.allSatisfy { $0 == .patient || $0 == .guardian } }

    /// Audits a failed lookup, so that absent and hidden records take equally long: storing the
    /// audit event dominates the time.
    package func noteAbsence() {
        if !seesAll { trail.add(AccessNote(.refusal, of: nil, nil)) }
    }

    /// Whether the caller may read a record. Not audited: whoever shows it MUST `authorize` it.
    package func mayRead(_ found: FoundRecord) throws -> Bool {
        try judge(found, .read).decision.isPermitted
    }

    /// The access decision for a record, and its patient.
    package func judge(
        _ found: FoundRecord, _ operation: AccessOperation
    ) throws -> (decision: AccessDecision, subject: Identifier?) {
        if egress == .export, operation == .read { return try judgeExport(found) }
        if isApplication, operation == .read { return try judgeForApplication(found) }
        // Only the owning feature may reveal a private record.
        if found.row.isPrivate { return (.shareOver, nil) }
        if let cause = found.row.followedUp {
            let decision = try records.index.found(record: cause).map { try decide($0.data, .read) }
            if decision?.isPermitted != true { return (decision ?? .shareOver, found.data.subject) }
        }
        guard found.row.type == "Binary" else {
            let data = filed(found.data)
            let own =
                try (mayHide || hidesUnknown) && data.subject == nil && found.isUnfiled
                ? decide(unfiled: found, operation) : decide(data, operation)
            return (
                try sourceRefusal(of: found, operation, despite: own) ?? own, found.data.subject
            )
        }
        if mayHide, found.isUnfiled { return (try decide(unfiled: found, operation), nil) }
        let own = try decide(found.data, operation)
        // A credential that reaches no files reaches none through a record.
        if own.step == .scope { return (own, nil) }
        guard var naming = try records.imports.readers(of: found.row) else {
            // The file is withheld from everybody.
            var reader = self
            reader.steps = []
            return (try reader.decide(found.data, operation), nil)
        }
        if let share = found.data.share {
            // A file received under one share may be reached through another, like its record.
            guard own.isPermitted || access.isShared(share) else { return (own, nil) }
            naming.removeAll { $0.data.share == nil }
        }
        var refused: (AccessDecision, Identifier?)?
        // The scope for files does not cover the records that reference them: check those too.
        let around = doing(request.interactions.union(.reading))
        for record in naming {
            let decision = try around.decide(record.data, operation)
            if decision.isPermitted {
                let refusal = try around.refusal(ofPartOf: found.row, through: record, operation)
                return (refusal ?? decision, record.data.subject)
            }
            refused = refused ?? (decision, record.data.subject)
        }
        if let refused { return refused }
        // No record references the file, so its patient is unknown. If anything may be hidden, or
        // the application was launched for one patient, only its uploader may read it.
        let isCopy = found.data.share != nil
        guard mayHide || request.only != nil || isCopy else { return (own, nil) }
        let isAuthors = try records.index.isAuthor(caller.person, of: found.row)
        // A copy was shared only along with the record that referenced it.
        if isCopy { return (isAuthors ? own : AccessDecision.shareOver, nil) }
        // Per-request grants do not apply: their approvers did not know its patient either.
        var reader = self
        reader.granted = []
        return (try reader.decide(found.data, operation, needsRelationship: !isAuthors), nil)
    }

    /// An import's original is as closed as each record that was made from it. A document is a
    /// record of its own, and is closed only by an objection to one of its entries.
    private func refusal(
        ofPartOf file: VersionRow, through record: FoundRecord, _ operation: AccessOperation
    ) throws -> AccessDecision? {
        let scope = steps.contains(.scope) ? request.caller.scope : nil
        guard mayHide || scope != nil, record.data.share == nil else { return nil }
        // Nobody knows yet what a queued input contains.
        if record.row.isImportNote, record.row.type == "Task",
            try scope?.allows("*", .reading) == false
        {
            return .shareOver
        }
        let closing: [AccessStep?] =
            record.row.isImportNote ? [.scope, .role, .objection, .restriction] : [.objection]
        for part in try records.imports.parts(of: file) {
            let decision = try decide(part.data, operation)
            if !decision.isPermitted, closing.contains(decision.step) { return decision }
        }
        return nil
    }

    func decide(
        _ data: AccessedData, _ operation: AccessOperation, needsRelationship: Bool? = nil
    ) throws -> AccessDecision {
        let data = try screened(data, operation)
        var environment = try policy(for: data, operation)
        if let needsRelationship { environment.needsRelationship = needsRelationship }
        // Sensitive copies need a fresher quorum lease, in case their consent has ended.
        if sensitiveLeaseError != nil, data.share != nil, !data.sensitivity.isEmpty {
            environment.isCurrent = false
        }
        if isForQueue, data.type == "Task", data.judgedIn == 0 {
            environment.restricted.bits &= ~Sensitivity.restricted.bit
            // No consent can open an item without a patient, and somebody has to match it.
            if data.subject == nil { environment.restricted = .none }
        }
        // A guardian's staff role must not reveal the classes hidden from them.
        if let classes = data.subject.flatMap({ request.unseen[$0] }) {
            environment.restricted.bits |= classes.bits
        }
        func decide(_ data: AccessedData) throws -> AccessDecision {
            try access.decide(
                data, operation, for: request, caller, at: environment, since: moment,
                granted: granted, steps: steps)
        }
        let decision = try decide(data)
        if !decision.isPermitted, operation == .read,
            let filed = try access.inChart(data) ?? inAccount(data)
        {
            return try self.decide(filed, operation, needsRelationship: needsRelationship)
        }
        if environment.needsRelationship, decision.missing.contains(.relationship),
            data.share == nil,
            try records.index.current(record: data.record).map(isOwnEntry) == true
        {
            return try self.decide(data, operation, needsRelationship: false)
        }
        if let permit = try mergedPermit(for: data, despite: decision, decide) {
            return try linkedRefusal(of: permit.data, operation, despite: permit.decision)
                ?? permit.decision
        }
        return try linkedRefusal(of: data, operation, despite: decision) ?? decision
    }

    /// Delays a response to the next multiple of the response time quantum, unless nothing can be
    /// hidden from the caller.
    package func waitForStep(since start: ContinuousClock.Instant) async {
        guard !seesAll else { return }
        // Cancelled only if the client is gone or the node stops, when nobody measures.
        try? await Task.sleep(
            until: ResponseTimeQuantizer.next(after: .now, since: start), clock: .continuous)
    }
}

extension VersionRow {
    /// The record whose readers alone may know of this queue item or its file. Its id ends theirs.
    var followedUp: Identifier? {
        guard
            type == "Task" && isImportNote
                || type == "Binary" && fhirID.hasPrefix(Records.importPrefix)
        else { return nil }
        return fhirID.split(separator: "-on-").dropFirst().first.flatMap {
            Identifier(hex: String($0))
        }
    }
}

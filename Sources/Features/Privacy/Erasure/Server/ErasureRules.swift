package import CairnKit

/// What the custodian's node checks before records are erased. The contract checks roles and holds
/// on the records named; only the node knows how old a record is, and whose.
package struct ErasureRules: Sendable {
    let records: Records
    private var index: RecordIndex { records.index }
    private var state: LedgerState { records.state }

    package init(_ records: Records) { self.records = records }

    /// Refuses records that must still be kept.
    ///
    /// - Parameter ground: one of `ErasureGround`, as the ledger writes it.
    /// - Throws: `NodeError`: `conflict` with what stands in the way and until when.
    package func requireErasable(_ rows: [VersionRow], ground: String) async throws {
        guard let ground = ErasureGround(rawValue: ground) else {
            throw NodeError(
                .badRequest, "unknown erasure ground",
                hint: ErasureGround.allCases.map(\.rawValue).joined(separator: ", "))
        }

        let held = try heldPatients()
        for row in rows {
            // A file is held with what names it.
            let naming = row.type == "Binary" ? try index.found(naming: row) : []
            let isHeld = try ([row.record] + naming.map(\.row.record)).contains { record in
                if try !state.recordGuard(record).holds.isEmpty { return true }
                return try index.subject(of: record).map { held.contains($0) } ?? false
            }
            guard !isHeld else {
                throw NodeError(
                    .conflict, "legal-hold: \(row.reference) is under a legal hold",
                    hint: "cairn erasure list names the officer who placed it")
            }
        }
        // What features keep about these records goes with them, whoever wrote it and when.
        let rows = rows.filter { !$0.isPrivate }
        if ground == .patientAuthored, let row = try firstOfOtherAuthor(among: rows) {
            throw NodeError(
                .conflict, "author: \(row.reference) was not written by its patient alone",
                hint: "if the patient still wants it erased, use the ground "
                    + ErasureGround.patientRequest.rawValue)
        }
        guard ground.waitsForRetention else { return }
        let schedule = try state.retention(of: records.committer.member)
        let place = try state.member(records.committer.member)?.description_p.jurisdiction ?? ""
        for row in rows {
            let rule =
                Retention.rule(for: row.type.lowercased(), in: place, of: schedule)
                ?? Retention.standard
            guard let trigger = Retention.Trigger(rawValue: rule.trigger) else { continue }
            try await require(row, rule, trigger)
        }
    }

    /// A record of which anybody but its patient wrote a version; `nil` if there is none.
    func firstOfOtherAuthor(among rows: [VersionRow]) throws -> VersionRow? {
        let rows = rows.filter { !$0.isPrivate }
        let subjects = Set(try rows.compactMap { try index.subject(of: $0.record) })
        return try rows.first { row in
            try !index.places(of: row.record).allSatisfy { version in
                let author = try records.reader.written(version.place.transaction)?.intent.author
                return try author.map { try isPatient($0, of: subjects) } ?? false
            }
        }
    }

    /// Whether a person is the one whom all these compartments are about.
    private func isPatient(_ person: Identifier, of subjects: Set<Identifier>) throws -> Bool {
        let roles = try state.person(person)?.roles ?? []
        guard !subjects.isEmpty, roles.contains(Role.patient.rawValue) else { return false }
        let own = try records.patients(ofPerson: person).compactMap {
            try index.subject(of: $0.record)
        }
        return subjects.isSubset(of: own)
    }

    private func require(
        _ row: VersionRow, _ rule: WireRetentionRule, _ trigger: Retention.Trigger
    ) async throws {
        let since = try await since(trigger, row)
        if since != nil, rule.years == 0 { return }
        let until = since.flatMap { RetentionDate.after($0, years: rule.years) }
        if let until, until <= Int64(clamping: records.clock()) { return }
        let when = until.map { "until \(FHIRTime.day($0))" } ?? "for now"
        throw NodeError(
            .conflict,
            "retention: \(row.reference) is kept \(when): \(rule.years) years from \(rule.trigger)",
            hint:
                "`cairn erasure retention` sets the schedule; grounds exempt from it are listed in "
                + "docs/guides/erasure.md"
        )
    }

    /// From when a rule's years count, milliseconds since 1970; `nil` where that has not come yet,
    /// or nobody knows.
    private func since(
        _ trigger: Retention.Trigger, _ row: VersionRow
    ) async throws -> Int64? {
        let name: String
        switch trigger {
        case .change: return row.lastUpdatedMs
        case .birth: name = "birthDate"
        case .death: name = "deceasedDateTime"
        }
        guard let subject = try index.subject(of: row.record),
            // Asked for each record that goes: a look at all of them each time would take hours.
            let patient = try index.records(ofSubject: subject, type: "Patient").first(where: {
                !$0.deleted
            })
        else { return nil }
        let stored = try await records.open(patient, for: .rule)
        guard stored.sidecar.form == .fhirJSON else { return nil }
        let day = try stored.parsed()[name]?.string
        // What is known as a year only counts from its end.
        return day.flatMap { FHIRTime.range($0)?.highMs }
    }

    /// Patients of whom everything must stay, also what came after the hold.
    private func heldPatients() throws -> Set<Identifier> {
        var held = Set<Identifier>()
        for (_, hold) in try state.holds()
        where hold.patients && hold.liftedBy.isEmpty
            && Identifier(hold.member) == records.committer.member
        {
            for record in hold.records.compactMap({ Identifier($0) }) {
                try index.subject(of: record).map { _ = held.insert($0) }
            }
        }
        return held
    }

    /// Refuses a command of the contract erasure that this node's member may not give.
    func requireAllowed(
        _ intent: Intent, isCosigned: Bool, _ second: SecondSigner, _ access: AccessControl,
        _ reader: RecordReader?
    ) async throws {
        guard intent.contract == Contracts.Name.erasure.rawValue else { return }
        let command = try Wire.command(WireErasureCommand.self, from: intent.command)
        switch command.command {
        case .request(let request):
            let rows = try rows(request.records)
            try await requireOwn(rows, intent.author, access)
            try requireOnLedger(rows)
            for subject in Set(try rows.map { try index.subject(of: $0.record) }) {
                try await reader?.access.note(.erasure, by: intent.author, for: subject)
            }
            // What stands in the way tells of the records: those hear of it who may decide.
            guard try !request.reason.isEmpty && mayDecide(intent.author) else { return }
            try await requireErasable(rows, ground: request.ground)
            if !isCosigned { try requireOfficer(intent.author) }
            try await second.requireRequested(rows, by: intent.author, reader)
            try await requireQueueResolved(rows, reader)
            try await reader?.lookup.noteErasure(of: rows)
        case .decide(let decide) where decide.approved:
            guard let id = Digest(decide.erasure), let erasure = try state.erasure(id),
                try mayDecide(intent.author)
            else { return }
            let rows = try rows(erasure.records)
            // A waiting write could reach the ledger first, and so outlast its patient.
            try await records.outbox?.requireSent()
            try await requireApprovable(rows, id, ground: erasure.ground)
            if !isCosigned, erasure.standing == .asked { try requireOfficer(intent.author) }
            try second.requireApprover(intent.author, of: erasure)
            try await requireQueueResolved(rows, reader)
            try await reader?.lookup.noteErasure(of: rows)
        case .appeal(let appeal):
            // The ledger cannot compare sealed signers.
            guard let id = Digest(appeal.erasure),
                let entry = try state.overlay.value(.erasure(id), as: WireErasureState.self),
                Identifier(entry.asker) == nil,
                Identifier(state.unsealed(entry.asker)) != intent.author
            else { return }
            throw LedgerProblem.error(RefusalReason.policyNotMet.rawValue)
        case .hold(let hold): try requireOnLedger(rows(hold.records))
        default: return
        }
    }

    /// Refuses to erase a Patient while an unmatched import names them: afterwards nothing could
    /// match it. It is not simply erased too, since it may be a namesake's only copy of a result.
    private func requireQueueResolved(_ rows: [VersionRow], _ reader: RecordReader?) async throws {
        for follower in reader?.access.services.all((any ImportFollower).self) ?? [] {
            for patient in rows where patient.type == "Patient" {
                let left = try await follower.unmatched(naming: patient.record).filter {
                    !rows.contains($0)
                }
                guard let first = left.first else { continue }
                throw NodeError(
                    .conflict,
                    "unmatched: the import queue has \(Counted.text(left.count, "item")) "
                        + "that may be this patient's, such as \(first.reference)",
                    hint:
                        "have a clinician check /intake, then replay each for its patient "
                        + "or erase it: cairn erase \(first.reference)"
                )
            }
        }
    }

    private func requireOnLedger(_ rows: [VersionRow]) throws {
        guard try rows.contains(where: { try state.isOnlyPending($0.record) }) else { return }
        throw NodeError(
            .conflict, "some of these records were written offline and are not on the ledger yet",
            hint: "if they are held, a privacy officer first releases or discards them at /outbox")
    }

    /// Refuses to approve a request that something stands in the way of.
    func requireApprovable(_ rows: [VersionRow], _ id: Digest, ground: String) async throws {
        try await records.erasure.requireAsAsked(rows, id)
        try requireStillOnePerson(rows, id)
        try await requireFiles(of: rows)
        try await requireErasable(rows, ground: ground)
    }

    /// Refuses a request for several Patients whose merge or link may have been undone since.
    private func requireStillOnePerson(_ rows: [VersionRow], _ id: Digest) throws {
        guard let height = try state.place(of: id)?.height,
            Set(try rows.compactMap { try index.subject(of: $0.record) }).count > 1
        else { return }
        for row in rows where ["Patient", "Linkage"].contains(row.type) {
            guard try index.places(of: row.record).contains(where: { $0.place.height > height })
            else { continue }
            throw NodeError(
                .conflict,
                "changed: the request names several Patients, and \(row.reference) was changed "
                    + "after it, so they may no longer be one person",
                hint: "review the changes, refuse this request, and request the erasure again")
        }
    }

    /// Refuses to let records go and leave their files: a request may name a record by its id
    /// alone, and afterwards nobody could tell whose these were.
    private func requireFiles(of rows: [VersionRow]) async throws {
        let going = Set(rows.map(\.record))
        let left = try await records.erasure.files(of: rows).filter {
            try !going.contains($0.record) && state.recordGuard($0.record).asked.isEmpty
        }
        guard left.isEmpty else {
            let names = Set(left.map(\.reference)).sorted().joined(separator: ", ")
            throw NodeError(
                .conflict, "the request omits files that these records reference: \(names)",
                hint: "erase each file first, then approve this request")
        }
    }

    /// Whether the ledger may take a decision of somebody. Patients are not told of records that
    /// went where others only tried.
    private func mayDecide(_ author: Identifier) throws -> Bool {
        let roles = try PeopleDirectory(state: state).person(author)?.knownRoles ?? []
        return roles.contains(.privacyOfficer) || roles.contains(.administrator)
    }

    /// Refuses as the ledger would, before the patient's access log tells of an erasure.
    private func requireOfficer(_ author: Identifier) throws {
        if try PeopleDirectory(state: state).person(author)?.knownRoles.contains(.privacyOfficer)
            == true
        {
            return
        }
        throw NodeError(
            .forbidden, "policy-not-met: deciding about an erasure needs the privacy-officer role",
            hint: "without that role, request it with `cairn erase --ask`")
    }

    /// What is not here is the contract's matter.
    func rows(_ records: [some Sequence<UInt8>]) throws -> [VersionRow] {
        try records.compactMap { Identifier($0) }.compactMap { try index.current(record: $0) }
    }

    /// A patient asks for what is said about themselves, a guardian for that about which they
    /// decide, and nothing else but the files that only these records name.
    private func requireOwn(_ rows: [VersionRow], _ author: Identifier, _ access: AccessControl)
        async throws
    {
        let own = [Role.patient, .guardian].map(\.rawValue)
        guard try (state.person(author)?.roles ?? []).allSatisfy(own.contains) else { return }
        for row in rows where row.type != "Binary" {
            if let subject = try index.subject(of: row.record),
                let speaker = try await records.authority.speaker(author, for: subject),
                try !access.mayHave(speaker.except, row.record, for: author)
            {
                continue
            }
            throw Self.notOwn
        }
        let named = rows.filter { $0.type == "Binary" }
        guard !named.isEmpty else { return }
        guard Set(named).isSubset(of: try await records.erasure.files(of: rows)) else {
            throw Self.notOwn
        }
    }

    static let notOwn = NodeError(
        .forbidden, "patients and guardians can request erasure only of their own records",
        hint: "ask the member's privacy officer")
}

/// Whole years after a day.
enum RetentionDate {
    /// The end of that day so many years later, milliseconds since 1970 in UTC.
    static func after(_ ms: Int64, years: UInt32) -> Int64? {
        let parts = FHIRTime.date(ms).split(separator: "-").map(String.init)
        guard parts.count == 3, let year = Int(parts[0]) else { return nil }
        // The 29th of February comes every fourth year.
        let day = parts[1] == "02" && parts[2] == "29" ? "28" : parts[2]
        return FHIRTime.range("\(year + Int(years))-\(parts[1])-\(day)")?.highMs
    }
}

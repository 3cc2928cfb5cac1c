import CairnKit
import Erasure

/// Applies the guarantees of a correction to every move of a record to another patient: the record
/// shows nothing of its former patient, and members that hold it as that patient's destroy their
/// copies.
struct MovedRecords: MoveRule {
    let access: AccessControl

    /// The prefix of a removal's id. Removals by release 0.5.0, which left files behind, have
    /// random ids.
    private static let removalPrefix = "removal-"

    private var records: Records { access.records }
    private var index: RecordIndex { records.index }
    private var now: String { Instant.format(Int64(clamping: access.clock())) }

    func requireClean(_ move: PlannedMove) async throws {
        let kept = try await reassignment(
            after: move.before, from: move.former, to: move.patient, moving: move.together)?
            .remnants(in: move.resource)
        guard let kept, !kept.isEmpty else { return }
        throw NodeError(
            .unprocessable,
            "this moves the \(move.before.type) to another patient, but keeps a name, number, "
                + "record or file of the former patient in: \(kept.joined(separator: ", "))",
            hint: "remove these, or move it with POST /api/v1/corrections, which does that; if "
                + "both are one person, merge the Patients instead")
    }

    func complete(moveOf record: Identifier, by caller: () throws -> Caller) async throws {
        guard let formers = try index.found(record: record).map(records.moves.formerPatients(of:))
        else { return }
        for (former, before) in formers.sorted(by: { $0.value.version < $1.value.version }) {
            guard let found = try index.found(record: record), RecordMoves.isMovable(before.type),
                let height = try index.places(of: record)
                    .last(where: { $0.row.version > before.version })?.place.height
            else { return }
            try await endResultShares(of: [record], openedBefore: height)
            var entries = try await cleanup(of: found, after: before, from: former, caller)
            if let patient = try index.patient(ofSubject: former),
                try needsRemoval(found.row, from: former, since: height)
            {
                entries.append(removal(of: [before], from: patient, by: Self.agent(try caller())))
            }
            guard !entries.isEmpty else { continue }
            try await BundleProcessor(records, WriteRequest(caller: try caller(), reader: nil))
                .write(entries)
        }
    }

    /// The record that stays with the wrong patient. It says that records were removed, but not
    /// what they contain or where they went. It causes the patient's shares to withdraw their
    /// copies.
    ///
    /// - Parameter rows: the records' last versions under that patient; at least one.
    func removal(of rows: [VersionRow], from patient: VersionRow, by author: JSONObject)
        -> JSONObject
    {
        let entities = rows.map {
            JSONObject(["role": "removal", "what": JSONObject.reference($0.reference)])
        }
        let tag = JSONObject.coding(RecordMoves.removalTag.system, RecordMoves.removalTag.code)
        return .putting(
            "Provenance", id: "\(Self.removalPrefix)\(rows[0].record)-\(rows[0].version)",
            JSONObject([
                "meta": JSONObject(["tag": [tag]]),
                "target": [JSONObject.reference(patient.reference)], "recorded": now,
                "activity": JSONObject.concept(Correction.system, "removal", "Filed by mistake"),
                "agent": [JSONObject(["who": author])], "entity": entities,
            ]))
    }

    /// A result's share with whoever ordered it would follow the record to its new patient.
    func endResultShares(of moved: Set<Identifier>, openedBefore height: UInt64 = .max) async throws
    {
        let now = access.clock()
        let keystore = records.vault.keystore
        for (id, share) in access.shares.given(where: { $0.untilMs == 0 && !$0.isOver(atMs: now) })
        {
            guard let terms = try keystore.shareTerms(share.terms), terms.isOfOne,
                Identifier(terms.patient).map(moved.contains) == true,
                try access.state.store.transaction(id)?.height ?? 0 < height
            else { continue }
            try await access.services[Eraser.self].end(id, because: "order-revoked")
        }
    }

    /// `nil` if the former patient is not registered, as after a mistyped reference.
    private func reassignment(
        after before: VersionRow, from former: Identifier, to subject: Identifier,
        moving: Set<String> = []
    ) async throws -> Reassignment? {
        guard let wrong = try index.patient(ofSubject: former) else { return nil }
        let right = try index.patient(ofSubject: subject)
        var own: JSONView?
        if let right { own = try await records.open(right, for: .rewrite).parsed() }
        return Reassignment(
            index: index, wrong: former, patient: right, moving: moving.union([before.reference]),
            words: Reassignment.words(
                of: try await records.open(wrong, for: .rewrite).parsed(), besides: own),
            earlier: Set(try await records.open(before, for: .rewrite).parsed().strings))
    }

    /// If a move kept details of the former patient, the entries of a version without them, and of
    /// the Provenance that hides the versions in between from the new patient.
    private func cleanup(
        of found: FoundRecord, after before: VersionRow, from former: Identifier,
        _ caller: () throws -> Caller
    ) async throws -> [JSONObject] {
        let row = found.row
        guard let subject = found.data.subject,
            let first = try index.history(record: row.record)
                .last(where: { $0.version > before.version && !$0.deleted }),
            try !records.moves.uncleanVersions(of: row).contains(where: {
                $0.lowerBound == first.version
            }
            ),
            let move = try await reassignment(after: before, from: former, to: subject),
            let patient = move.patient,
            try !move.remnants(in: try await records.open(first, for: .rewrite).parsed()).isEmpty
        else { return [] }
        var entries: [JSONObject] = []
        if !row.deleted {
            let resource = try await records.open(row, for: .rewrite).parsed()
            if try !move.remnants(in: resource).isEmpty {
                entries.append(Corrector.entry(row, try move.cleaned(resource)))
            }
        }
        let versions = first.version..<row.version + UInt32(entries.count)
        let provenance = JSONObject([
            "target": [row, patient].map { JSONObject.reference($0.reference) }, "recorded": now,
            "activity": JSONObject.concept(Correction.system, "cleanup", Correction.move.outcome),
            "agent": [JSONObject(["who": Self.agent(try caller())])],
        ])
        return entries + [
            .putting(
                "Provenance", id: RecordMoves.cleanupID(of: row, showing: versions), provenance)
        ]
    }

    /// Whether another member, or the system that sent it, may still take the record for the
    /// former patient's.
    private func needsRemoval(_ row: VersionRow, from former: Identifier, since height: UInt64)
        throws -> Bool
    {
        let removals = try records.index.provenances("entity", row).filter {
            try $0.data.subject == former
                && index.places(of: $0.row.record).contains { $0.place.height >= height }
        }
        guard !removals.contains(where: { $0.row.fhirID.hasPrefix(Self.removalPrefix) }) else {
            return false
        }
        if try records.index.provenances("target", row).contains(where: \.row.isImportNote) {
            return true
        }
        let now = access.clock()
        return try access.shares.given { !$0.isOver(atMs: now) }.contains {
            try access.subject(of: $0.share) == former
        }
    }

    private static func agent(_ caller: Caller) -> JSONObject {
        JSONObject(["identifier": JSONObject.identifier(Records.personSystem, "\(caller.person)")])
    }
}

extension MovedRecords: RecordMover {
    func move(
        _ versions: [StoredVersion], from former: VersionRow, to patient: VersionRow,
        as reader: RecordReader
    ) async throws {
        guard let wrong = try index.subject(of: former.record), !versions.isEmpty else { return }
        // The reasons for earlier corrections are about the right patient's data, too.
        let all =
            try await versions
            + reader.withoutRoleLimits().corrections.provenances(of: versions.map(\.row))
        let rows = all.map(\.row)
        let caller = reader.request.caller
        let words = Reassignment.words(
            of: try await records.open(former, for: .rewrite).parsed(),
            besides: try await records.open(patient, for: .rewrite).parsed())
        let moving = Set(rows.map(\.reference))
        var entries = try all.map {
            let move = Reassignment(
                index: index, wrong: $0.sidecar.patient ?? wrong, patient: patient, moving: moving,
                words: words)
            return Corrector.entry($0.row, try move.moved(try $0.parsed()))
        }
        entries.append(removal(of: rows, from: former, by: Self.agent(caller)))
        entries.append(
            Corrector.provenance(
                .move, rows, patient, "The sending system moved the visit.", Self.agent(caller),
                atMs: access.clock()))
        try await reader.corrections.write(entries)
        await access.corrections.refresh()
        try await endResultShares(of: Set(rows.map(\.record)))
        for follower in access.services.all((any ImportFollower).self) {
            for row in rows { try await follower.refile(row.record, by: caller) }
        }
    }
}

import AccessAudit
import Contracts
import FHIR
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore

/// Recomputes the labels of a patient's records, and writes a new version with the same content for
/// each change. Key moves, sharing and attribution then work as for any version. Each has its own
/// transaction, so that none links two records of one patient.
struct Relabelling {
    let access: AccessControl
    /// The `Sidecar.patient`; `nil` to relabel only `said`, which has no patient.
    let patient: Identifier?
    /// On whose behalf the versions are written.
    let caller: Caller
    /// A label set explicitly on one record.
    var said: (record: Identifier, classes: Choice<Sensitivity>)?
    /// Whether a privacy officer asked for it. Otherwise labels only rise.
    var mayLower = true
    /// The label from which `said` was worked out, if it was. Another one is a conflict.
    var former: Choice<Sensitivity>?
    /// A version to file under the patient, instead of relabelling the records that they have.
    var adopted: VersionRow?

    /// What a record is derived from.
    private struct Source {
        let found: FoundRecord
        /// Whether the author of what is derived from it may know of it.
        let isKnown: Bool
    }
    private struct Judged {
        let found: FoundRecord
        var classes: Choice<Sensitivity>
        var sources: [Source] = []
        /// Whether the explicit label has yet to be written into its content.
        var isSaid = false

        var isChanged: Bool { isSaid || classes != found.data.sensitivity }
    }

    private var records: Records { access.records }

    /// Relabels the records and returns the changes.
    func run() async throws -> [Relabelled] {
        var changed: [Relabelled] = []
        var attempt = 1
        while true {
            let known = try theirs().map(\.row.reference)
            let turn = await records.turns.take(known)
            defer { turn.end() }
            let all = try await judge().filter { $0.isChanged || adopted != nil }
            // Derived records first, so that an interruption leaves none behind its source.
            let inOrder = all.filter { !$0.sources.isEmpty } + all.filter(\.sources.isEmpty)
            do {
                for one in inOrder {
                    try await write(one)
                    changed.append(
                        Relabelled(
                            reference: one.found.row.reference, subject: patient,
                            from: one.found.data.sensitivity, to: one.classes))
                }
                return changed
            } catch let refusal as LedgerRefusal {
                guard
                    try caller.roles.contains(where: Role.recordAuthors.contains)
                        || NodeRecords.areActive(access.state.overlay)
                else {
                    throw NodeError(
                        .forbidden, "the ledger does not let privacy officers write labels yet",
                        hint: "an administrator runs `cairn network activate`")
                }
                try records.retry(refusal, attempt: &attempt)
            }
        }
    }

    private func theirs() throws -> [FoundRecord] {
        if let adopted {
            return try [records.index.found(record: adopted.record)].compactMap(\.self)
                .filter { $0.row == adopted }
        }
        guard let patient else {
            return try said.flatMap { try records.index.found(record: $0.record) }.map { [$0] }
                ?? []
        }
        return try records.index.found(ofSubject: patient)
    }

    private func judge() async throws -> [Judged] {
        let found = try theirs().filter {
            $0.data.share == nil && !$0.row.deleted && $0.row.type != "Binary"
        }
        await records.bring(found.map(\.row))
        let unknown = try access.state.accessPolicy(of: access.member).unknown
        var readers: [Identifier: RecordReader] = [:]
        var judged: [Judged] = []
        for one in found {
            let stored = try await records.open(one.row, for: .rewrite, isDecided: true)
            let resource = try stored.parsed()
            let label = SensitivityLabel(of: resource, by: records.sensitivity)
            var classes = Choice(names: label.codes)
            if let said, said.record == one.row.record {
                if let former, ![former, said.classes].contains(one.data.sensitivity) {
                    throw LedgerProblem.error("version-conflict")
                }
                let isSaid =
                    !label.isFixed || classes != said.classes
                    || one.data.judgedIn != one.row.version
                judged.append(Judged(found: one, classes: said.classes, isSaid: isSaid))
                continue
            }
            // Keep the classes that its author added to an explicit label.
            if label.isFixed || !mayLower { classes.bits |= one.data.sensitivity.bits }
            // Up to 0.5.0, a later write could drop what an officer had said.
            if (1..<one.row.version).contains(one.data.judgedIn),
                let row = try records.index.version(record: one.row.record, one.data.judgedIn)
            {
                classes.bits |= try await records.open(row, for: .rewrite, isDecided: true).sidecar
                    .sensitivity
                    .bits
            }
            var next = Judged(found: one, classes: classes)
            if !label.isKnown { next.classes.bits |= unknown }
            let names = label.sources.map { "\($0.type)/\($0.id)" }
            next.classes.bits |= try await records.classes(ofMedicines: names).bits
            let author = stored.sidecar.author
            if readers[author] == nil { readers[author] = try access.reader(ofAuthor: author) }
            for source in label.sources {
                let other = try records.index.found(type: source.type, fhirID: source.id)
                if try access.state.isGone(source.id, other) {
                    next.classes.bits |= one.data.sensitivity.bits
                }
                let quotesCopy =
                    other?.data.share != nil && Lineage.relation(ofType: one.row.type) != nil
                guard let other, other.data.subject == patient || quotesCopy else { continue }
                var isKnown = try readers[author]?.knows(other) ?? true
                if !isKnown, adopted != nil {
                    isKnown = try await access.isAuthor(author, of: other)
                }
                next.sources.append(Source(found: other, isKnown: isKnown))
            }
            if !label.isFixed {
                next.sources += try extracts(from: one.row)
                try addVisits(of: resource, to: &next)
            }
            judged.append(next)
        }
        inherit(&judged)
        return judged
    }

    /// A visit's label counts even if the record's author may not know the visit, and outlasts the
    /// visit's erasure.
    private func addVisits(of resource: JSONView, to judged: inout Judged) throws {
        for (type, id) in Lineage.visits(of: resource, type: judged.found.row.type) {
            if let visit = try records.index.found(type: type, fhirID: id) {
                guard visit.data.subject == patient else { continue }
                judged.sources.append(Source(found: visit, isKnown: true))
            } else if try access.state.isGone(id, nil) {
                judged.classes.bits |= judged.found.data.sensitivity.bits
            }
        }
    }

    /// What was extracted from a record is still in it.
    private func extracts(from row: VersionRow) throws -> [Source] {
        guard Lineage.contains(whatDerivesFrom: row.type) else { return [] }
        return try records.index.lineage.derived(from: [row.record]).filter {
            $0.data.subject == patient && Lineage.relation(ofType: $0.row.type) == .derives
        }.map { Source(found: $0, isKnown: true) }
    }

    /// Propagates sensitivity to derived records. A source hidden from a record's author adds no
    /// class that the record does not already have.
    private func inherit(_ judged: inout [Judged]) {
        var classes: [Identifier: Choice<Sensitivity>] = [:]
        for one in judged { classes[one.found.row.record] = one.classes }
        var hasChanged = true
        while hasChanged {
            hasChanged = false
            for index in judged.indices {
                var bits = judged[index].classes.bits
                for source in judged[index].sources {
                    let theirs = classes[source.found.row.record] ?? source.found.data.sensitivity
                    let own = judged[index].found.data.sensitivity
                    bits |= source.isKnown ? theirs.bits : theirs.bits & own.bits
                }
                guard bits != judged[index].classes.bits else { continue }
                judged[index].classes.bits = bits
                classes[judged[index].found.row.record] = judged[index].classes
                hasChanged = true
            }
        }
    }

    private func write(_ one: Judged) async throws {
        let request = WriteRequest(caller: caller, reader: nil)
        let planner = try records.planner(request)
        let row = one.found.row
        let stored = try await records.open(row, for: .rewrite, isDecided: true)
        // Use the served form, so that references stay resolved.
        var resource = try stored.parsed()
        if one.isSaid {
            resource = try JSONDocument(
                parsing: try SensitivityMark.bytes(of: resource, as: one.classes.codes)
            ).root
        }
        let target = Planner.Target(
            record: row.record, previous: records.index.newest(row), type: row.type,
            fhirID: row.fhirID, position: 0,
            lastUpdatedMs: max(Int64(clamping: records.writeTimeMs), row.lastUpdatedMs + 1))
        var write = planner.write(target, resource: resource, references: [])
        // Keep the original author.
        write.sidecar.author = stored.sidecar.author
        try await records.finish(&write, planner, keepsLabel: false)
        // Keep the patient too: an erased Patient's id may have been reused.
        if let patient { write.sidecar.patient = patient }
        write.sidecar.sensitivity = one.classes
        if one.isSaid { write.sidecar.judgedIn = write.sidecar.version }
        let committer = records.committer
        _ = try await committer.commit(
            [write], intentBytes: committer.intentBytes([write], request), stamps: [],
            caller: caller, idempotency: nil)
    }
}

import CairnKit
import Erasure
import FoundationEssentials

/// Shares an order with the member that is to perform it, for as long as it is valid, and shares
/// its results with the member that ordered. Neither needs a consent on file.
final class Orders: Sendable {
    private struct State {
        /// The writes already handled within the period that is scanned again.
        var seen: Set<OrderMark.Row> = []
        /// Reports that arrived before their Observations, with the ids of the missing ones.
        var early: [OrderMark.Row: [String]] = [:]
        /// The oldest write that is still to be looked at; `Orders.never` if there is none.
        var fromMs: UInt64
    }
    private let access: AccessControl
    private let records: Records
    private let eraser: Eraser
    private let bases: RecordBases
    private let idleStop: IdleStop
    private let state: Mutex<State>

    /// How far before the last block writes are scanned after a start, and how long after their
    /// report Observations may arrive.
    static let lookBackMs = Duration.days(1).ms
    private static let never = UInt64(Int64.max)
    /// How long after an order is due results may arrive: some cultures grow for months.
    private static let resultsMs = Duration.days(180).ms
    /// The statuses of orders that must not be performed.
    private static let void: Set<String> = [
        "cancelled", "draft", RecordStatus.enteredInError, "revoked", "stopped",
    ]
    /// The elements by which an order or a prescription attaches other records.
    private static let attaching = ["reasonReference", "supportingInfo", "supportingInformation"]
    /// Attachments beyond this many go into further shares, because terms have a size limit.
    private static let attachedPerShareMax = WireLimit.writesPerIntent

    init(_ access: AccessControl, _ eraser: Eraser, _ bases: RecordBases) throws {
        self.access = access
        records = access.records
        self.eraser = eraser
        self.bases = bases
        // Discard the changes from a rebuild of the index, which are not new writes.
        _ = records.committer.indexer.changes.takeOldestMs()
        let idleStop = IdleStop("orders", access.records.index)
        let fromMs = try idleStop.isCurrent ? Orders.never : Orders.startMs(eraser.engine)
        self.idleStop = idleStop
        state = Mutex(State(fromMs: fromMs))
    }

    /// Spares the next start its scan if nothing is left to do. No call may follow.
    func close() {
        let hasNews = records.committer.indexer.changes.takeOldestMs() != .max
        let isDone = state.withLock { $0.fromMs == Orders.never && $0.early.isEmpty }
        if isDone, !hasNews { idleStop.note() }
    }

    /// The time from which writes are scanned after a start, if some may be left. At a node that
    /// has sent offline writes, the last blocks may hold some that are a month old.
    static func startMs(_ engine: LedgerEngine) -> UInt64 {
        let sent = FailureLog.attempt("reading the outbox's counter") {
            try Deferrals.head(of: engine.node, engine.state.overlay).counter
        }
        let lastMs = engine.head.tip.timeMs
        return lastMs - min(lastMs, lookBackMs + (sent == 0 ? 0 : Duration.days(30).ms))
    }

    private var member: Identifier { records.committer.member }
    private var ledger: LedgerState { records.state }

    /// Opens and ends shares for the orders and results written since the last call. One that fails
    /// does not block the others, and is retried.
    ///
    /// - Parameter hasCopies: whether this node may hold copies of other members' orders.
    func carry(hasCopies: Bool) async throws {
        let now = access.clock()
        // A write that waited for its block or for disk space keeps its original time.
        let oldestMs = UInt64(clamping: records.committer.indexer.changes.takeOldestMs())
        var (fromMs, seen, early) = state.withLock { state in
            state.fromMs = min(state.fromMs, oldestMs)
            return (state.fromMs, state.seen, state.early)
        }
        let marks: [OrderMark] = hasCopies ? [.performer, .basedOn] : [.performer]
        let found = try (fromMs == Orders.never ? [] : marks).flatMap { mark in
            try records.index.ask { try mark.written(fromMs: Int64(clamping: fromMs), $0) }
        }
        let oldest = TimeText.text(Int64(clamping: now - min(now, Orders.lookBackMs)))
        early = early.filter { $0.key.time >= oldest }
        let completed = try early.filter { try $0.value.contains(where: isHere) }.map(\.key)
        guard
            try found.isEmpty && completed.isEmpty
                || ContractVersions.isActive(
                    Contracts.Name.basis.rawValue, Contracts.version, ledger.overlay)
        else { return }
        var problem: (any Error)?
        // A write in the outbox may still be put on hold, so it opens no share.
        let accepted = found.filter { !ledger.pending.contains(record: $0.record) }
        for row in accepted.filter({ !seen.contains($0) }) + completed {
            do {
                switch row.mark {
                case .performer: try await carryOut(row)
                case .basedOn:
                    let missing = try await bringBack(row)
                    early[row] = missing.isEmpty ? nil : missing
                }
                seen.insert(row)
            } catch { problem = problem ?? error }
        }
        // A cancelled read may have passed for an unreadable attachment.
        if problem == nil, !Task.isCancelled {
            if accepted.count == found.count { fromMs = Orders.never }
            seen = Set(accepted)
        }
        state.withLock { [fromMs, seen, early] in
            $0.fromMs = fromMs
            $0.seen = seen
            $0.early = early
        }
        if let problem { throw problem }
    }

    // MARK: Orders

    /// Shares an order with the members that are to perform it, and ends its other shares.
    private func carryOut(_ row: OrderMark.Row) async throws {
        let performers = try row.references.compactMap { try performer(String($0)) }
        let earlier = try bases.ofOrder(row.record)
        guard !performers.isEmpty || !earlier.isEmpty,
            let found = try records.index.found(record: row.record)
        else { return }
        let order = found.row.deleted ? nil : try await resource(found.row)
        let status = order?["status"]?.string ?? ""
        let isVoid = order == nil || Orders.void.contains(status)
        var wanted = [Orders.terms(of: row.record)]
        if let subject = found.data.subject, let patient = try patient(subject) {
            // The performer needs the Patient too.
            wanted[0].patient = patient.bytes.field
            wanted[0].records = [row.record, patient].sorted().map { $0.bytes.field }
            if let order, !isVoid, !performers.isEmpty {
                let attached = try await attached(to: order, found)
                let size = Orders.attachedPerShareMax
                for first in stride(from: 0, to: attached.count, by: size) {
                    let part = Array(attached[first...].prefix(size))
                    wanted.append(terms(of: part, with: found, patient))
                }
            }
        }
        for id in earlier {
            guard let basis = try ledger.basis(id), !basis.isOver(atMs: access.clock()) else {
                continue
            }
            let known = try records.vault.keystore.shareTerms(basis.opened.terms)
            if found.row.type == "MedicationRequest", try isOfReferral(known) { continue }
            // An earlier version may have named the wrong patient, or had other attachments.
            let isMeant =
                performers.contains { $0.bytes.field == basis.opened.grantee }
                && wanted.contains { $0.isAbout(known) }
            if isVoid || !isMeant { try await eraser.end(id, because: "order-revoked") }
        }
        guard let order, status == "active", !order.isNegated,
            // The other intents are proposals and plans.
            order["intent"]?.string?.hasSuffix("order") ?? false, found.data.subject != nil
        else { return }
        let dueMs = Orders.dueMs(order)
        for performer in performers {
            for (place, terms) in wanted.enumerated() {
                try await bases.open(
                    terms, as: .order, to: performer,
                    untilMs: max(access.clock(), dueMs) + Orders.resultsMs,
                    since: "\(row.record)/\(performer)" + (place == 0 ? "" : "/attached"),
                    after: { mayFollow($0, dueMs: dueMs) })
            }
        }
    }

    private func isOfReferral(_ terms: WireShareTerms?) throws -> Bool {
        try terms?.records.contains {
            try Identifier($0).flatMap(records.index.current(record:))?.type == "ServiceRequest"
        } == true
    }

    /// The latest time for performing an order, in ms since 1970; 0 if it states none.
    private static func dueMs(_ order: JSONView) -> UInt64 {
        let due =
            order["occurrenceDateTime"] ?? order["occurrencePeriod"]?["end"]
            ?? order["dispenseRequest"]?["validityPeriod"]?["end"]
        return UInt64(clamping: due?.string.flatMap { FHIRTime.range($0)?.highMs } ?? 0)
    }

    /// Whether an order is shared again: because it went to another performer meanwhile, or its
    /// deadline was extended. A share that a person ended is not reopened.
    private func mayFollow(_ basis: WireBasisState, dueMs: UInt64) -> Bool {
        guard basis.endedBy.isEmpty else { return basis.endedBy == basis.opener }
        return basis.opened.untilMs < dueMs + Orders.resultsMs
    }

    /// The other member that an Organization represents; `nil` if it represents none.
    private func performer(_ reference: String) throws -> Identifier? {
        guard case .relative(let type, let id, _) = ReferenceTarget(reference),
            let row = try records.index.current(type: type, fhirID: id), !row.deleted,
            let named = try records.index.member(behind: row), named != member,
            try ledger.member(named) != nil
        else { return nil }
        return named
    }

    /// The records that an order attaches, with the results and documents that those reference.
    /// Each must be the same patient's, no more sensitive than the order, and readable by its
    /// author.
    private func attached(
        to order: JSONView, _ found: FoundRecord
    ) async throws -> [Identifier] {
        let texts = Orders.attaching.flatMap { element in
            order.references(element).compactMap(\.literal)
        }
        guard !texts.isEmpty,
            let author = try access.listener(try await sidecar(found.row).author, .treat)
        else { return [] }
        func find(_ type: String, _ id: String) throws -> FoundRecord? {
            guard let one = try records.index.found(type: type, fhirID: id), !one.row.deleted,
                type != "Patient", one.data.share == nil, one.data.subject == found.data.subject,
                one.data.sensitivity.isPermitted(by: found.data.sensitivity),
                try author.judge(one, .read).decision.isPermitted
            else { return nil }
            return one
        }
        var all: Set<Identifier> = []
        for text in texts {
            guard case .relative(let type, let id, _) = ReferenceTarget(text),
                // Another order goes only to its own performer, but a referral may attach
                // prescriptions.
                !OrderMark.isOrder(type)
                    || type == "MedicationRequest" && found.row.type == "ServiceRequest",
                let one = try find(type, id),
                all.insert(one.row.record).inserted,
                // An attachment that cannot be read now is shared without the records that it
                // references.
                let resource = await FailureLog.attempt(
                    "reading an order's attachment", { try await self.resource(one.row) })
            else { continue }
            for (named, id) in PatientCompartment.related(to: resource)
            where named == "DocumentReference"
                || type == "DiagnosticReport" && named == "Observation"
            {
                if let more = try find(named, id) { all.insert(more.row.record) }
            }
        }
        return all.sorted()
    }

    private func patient(_ subject: Identifier) throws -> Identifier? {
        let query = IndexQuery(
            type: "Patient", clauses: [.subject(anyOf: [subject])], limit: 1)
        return try records.index.rows(query, in: .whole).first?.row.record
    }

    // MARK: Results

    /// Shares a result, together with a report's Observations. The terms name the requester, who
    /// reads it in any case; their member's node lets others read it as part of the chart.
    ///
    /// - Returns: the ids of the Observations that have not arrived yet.
    private func bringBack(_ row: OrderMark.Row) async throws -> [String] {
        // Skip an outdated row: a newer version has its own row, or is no longer based on an order.
        guard let found = try records.index.found(record: row.record), !found.row.deleted,
            found.data.subject != nil, TimeText.text(found.row.lastUpdatedMs) == row.time
        else { return [] }
        var missing = [String]()
        for reference in row.references.map(String.init) {
            guard let (member, person) = try await orderer(reference) else { continue }
            let results = try await results(of: found)
            missing = results.missing
            for record in [row.record] + results.here {
                var terms = Orders.terms(of: record)
                terms.provision.person = person.bytes.field
                try await bases.open(
                    terms, as: .order, to: member, since: "\(record)/\(reference)")
            }
        }
        return missing
    }

    /// Who ordered something at another member; `nil` for this one's own orders.
    private func orderer(
        _ reference: String
    ) async throws -> (member: Identifier, person: Identifier)? {
        guard case .relative(let type, let id, _) = ReferenceTarget(reference),
            let found = try records.index.found(type: type, fhirID: id), !found.row.deleted,
            found.data.share != nil
        else { return nil }
        guard let origin = try await sidecar(found.row).origin else { return nil }
        if let requester = origin.requester { return (origin.custodian, requester) }
        // Use the first version's author, since others may have changed the order since.
        let first = try records.index.version(record: found.row.record, 1) ?? found.row
        return (origin.custodian, try await sidecar(first).author)
    }

    /// The same patient's Observations that a report references, and the ids of the missing ones.
    private func results(
        of report: FoundRecord
    ) async throws -> (here: [Identifier], missing: [String]) {
        var here = [Identifier]()
        var missing = [String]()
        guard report.row.type == "DiagnosticReport" else { return (here, missing) }
        let results = try await resource(report.row).references("result")
        for id in results.compactMap({ $0.id(ofType: "Observation") }) {
            guard let found = try records.index.found(type: "Observation", fhirID: id) else {
                missing.append(id)
                continue
            }
            guard !found.row.deleted, found.data.share == nil,
                found.data.subject == report.data.subject
            else { continue }
            here.append(found.row.record)
        }
        return (here, missing)
    }

    private func isHere(_ observation: String) throws -> Bool {
        try records.index.current(type: "Observation", fhirID: observation) != nil
    }

    private func resource(_ row: VersionRow) async throws -> JSONView {
        try await records.open(row, for: .rule).parsed()
    }

    private func sidecar(_ row: VersionRow) async throws -> Sidecar {
        try Sidecar(bytes: try await records.vault.openSidecar(row.locator))
    }

    /// The terms for an order's attachments, which cover each while it is no more sensitive than
    /// the order. They include the order itself, so that they end with it.
    private func terms(
        of attached: [Identifier], with order: FoundRecord, _ patient: Identifier
    ) -> WireShareTerms {
        var terms = WireShareTerms()
        terms.patient = patient.bytes.field
        terms.provision.sensitivity = order.data.sensitivity.codes
        terms.records = Set(attached + [order.row.record]).sorted().map { $0.bytes.field }
        return terms
    }

    /// Terms that reach one record and nothing else, however sensitive it is.
    static func terms(of record: Identifier) -> WireShareTerms {
        var terms = WireShareTerms()
        // Any of a patient's records identifies the patient, so it can stand in for the Patient.
        terms.patient = record.bytes.field
        terms.provision.sensitivity = Choice<Sensitivity>.all.codes
        terms.records = [record.bytes.field]
        return terms
    }
}

extension WireShareTerms {
    /// Whether an order's terms are those of its attachments: all others name their `patient` among
    /// their records.
    var areOfAttachments: Bool { records.count > 1 && !records.contains(patient) }

    /// Whether other terms have the same patient, records and sensitivity classes.
    fileprivate func isAbout(_ other: WireShareTerms?) -> Bool {
        patient == other?.patient && records == other?.records
            && provision.sensitivity == other?.provision.sensitivity
    }
}

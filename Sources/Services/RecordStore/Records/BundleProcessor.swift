package import FHIR
import LedgerCore
import LedgerRuntime
package import NodeSupport

/// What became of each entry, in the bundle's order.
package struct BundleOutcome: Sendable {
    package let kind: BundleReader.Kind
    package let entries: [EntryOutcome]
    /// The transaction that wrote a transaction bundle.
    package let transaction: String?
    /// Whether this replays an earlier response under the same idempotency key; for a batch,
    /// whether every entry that wrote does.
    package var isReplay = false

    /// The outcomes of the entries that write.
    package var written: [WriteOutcome] {
        entries.compactMap { if case .written(let outcome) = $0 { outcome } else { nil } }
    }
}

/// What became of one entry.
package enum EntryOutcome: Sendable {
    case written(WriteOutcome)
    /// GET of a resource, with the part of it that was asked for.
    case read(StoredVersion, ResourceSubset?)
    /// With the path and the query that were asked, for the page's links.
    case searched(SearchPage, path: String, query: String)
    case history(HistoryPage, path: String, query: String)
    case failed(NodeError)
}

/// Carries out one request's bundle: a transaction (one intent, all or none) or a batch (one intent
/// per entry).
///
/// Read entries go through the request's reader, so each is decided and audited like a request of
/// its own. Entries that change the same resource run in their order.
package struct BundleProcessor: Sendable {
    let records: Records
    let request: WriteRequest

    package init(_ records: Records, _ request: WriteRequest) {
        self.records = records
        self.request = request
    }

    /// Carries out a batch or transaction.
    package func process(_ body: [UInt8]) async throws -> BundleOutcome {
        let bundle = try read(bundle: body)
        switch bundle.kind {
        case .transaction: return await request.checked(try await transaction(bundle))
        case .batch where request.provenance != nil:
            throw NodeError(
                .badRequest, "X-Provenance is not supported for a batch",
                hint: "send a transaction, or each resource with a request of its own")
        case .batch: return await request.checked(try await batch(bundle))
        default:
            throw NodeError(
                .unprocessable, "only bundles of type transaction or batch can be processed",
                hint: "PUT or POST the resources of other bundles one by one, or use cairn load")
        }
    }

    /// Carries out some entries as one transaction.
    @discardableResult
    package func write(_ entries: [JSONObject]) async throws -> [WriteOutcome] {
        try await process(JSONObject.transaction(entries).bytes).written
    }

    /// Carries out a transaction that stores files too, all or none.
    ///
    /// - Parameter files: the content of Binary entries that have no `data`, by their `fullUrl`.
    package func transaction(_ body: [UInt8], files: [String: [UInt8]]) async throws
        -> BundleOutcome
    {
        for bytes in files.values { try records.files.checkLength(UInt64(bytes.count)) }
        try records.committer.space.check(
            forBytes: files.values.reduce(0) { $0 + UInt64($1.count) })
        return await request.checked(try await transaction(try read(bundle: body), files: files))
    }

    private func read(bundle body: [UInt8]) throws -> BundleReader {
        let root = try records.parse(body)
        let bundle: BundleReader
        do {
            bundle = try BundleReader(root, base: request.base)
        } catch {
            throw NodeError(.badRequest, error.diagnostics, issues: [error])
        }
        guard bundle.entries.count <= WireLimit.writesPerIntent else {
            throw NodeError(
                .tooLarge, "a bundle may have at most \(WireLimit.writesPerIntent) entries",
                hint: "split the bundle")
        }
        return bundle
    }

    // MARK: Transaction

    private func transaction(
        _ bundle: BundleReader, files: [String: [UInt8]] = [:]
    ) async throws -> BundleOutcome {
        try validate(bundle)
        let idempotency = try records.replays.reservation(request, entry: 0)
        let start = ContinuousClock.now
        let turn = await records.turns.take(
            bundle.entries.compactMap { $0.request?.interaction.changedTarget })
        defer { turn.end() }
        var attempt = 1
        while true {
            if let idempotency,
                let earlier = try await replayed(bundle, idempotency, since: start)
            {
                return earlier
            }
            try await checkReads(bundle, since: start)
            let plan = try await BundlePlan(bundle, files: files, records: records, request)
            if plan.writes.allSatisfy({ $0.satisfiedBy != nil }) {
                return await result(bundle, plan, nil, since: start)
            }
            let writes = plan.ledgerWrites
            let intent = records.committer.intentBytes(writes, request)
            do {
                let committed = try await records.committer.commit(
                    writes, intentBytes: intent,
                    stamps: request.stamp?.stamps(intents: [Intent.id(of: intent)]) ?? [],
                    caller: request.caller, idempotency: idempotency)
                return await result(bundle, plan, committed, since: start)
            } catch let refusal as LedgerRefusal {
                try records.retry(refusal, attempt: &attempt)
            }
        }
    }

    private func validate(_ bundle: BundleReader) throws {
        let planner = try records.planner(request)
        for entry in bundle.entries {
            try entry.requireRecord()
            // What a patch makes is validated when it is applied.
            guard let resource = entry.resource, let interaction = entry.request?.interaction,
                entry.request?.method != .patch
            else { continue }
            do {
                try planner.validate(resource, type: interaction.type)
            } catch let error as NodeError {
                throw entry.locating(error)
            }
        }
    }

    private func result(
        _ bundle: BundleReader, _ plan: BundlePlan, _ committed: CommittedTransaction?,
        since start: ContinuousClock.Instant
    ) async -> BundleOutcome {
        // The transaction is committed, so a failure now affects only its own entry, such as a read
        // of a resource that the transaction deleted.
        var others = await answers(
            to: bundle.entries.filter { plan.position[$0.index] == nil }, since: start)
        for (index, position) in plan.position {
            others[index] = .written(records.outcome(plan.writes[position], committed))
        }
        return BundleOutcome(
            kind: .transaction, entries: bundle.entries.compactMap { others[$0.index] },
            transaction: committed?.receipt.transaction.description)
    }

    /// Runs the read entries before writing, so that a failing one refuses the transaction. Reads
    /// of what the transaction itself writes run later.
    private func checkReads(
        _ bundle: BundleReader, since start: ContinuousClock.Instant
    ) async throws {
        let written = Set(bundle.entries.compactMap { $0.request?.interaction.changedRecord })
        let asked = bundle.entries.filter { entry in
            switch entry.request?.interaction {
            case .read(let type, let id), .vread(let type, let id, _),
                .historyInstance(let type, let id, _):
                !written.contains("\(type)/\(id)")
            case let other: other?.writes != true
            }
        }
        let found = await answers(to: asked, since: start)
        for entry in asked {
            if case .failed(let error) = found[entry.index] { throw error }
        }
    }

    /// The answer of an earlier transaction under the same idempotency key.
    private func replayed(
        _ bundle: BundleReader, _ claim: IdempotencyReservation,
        since start: ContinuousClock.Instant
    ) async throws -> BundleOutcome? {
        let earlier = try await records.replays.outcomes(under: claim)
        guard !earlier.isEmpty else { return nil }
        let repeats = try bundle.entries.map { try $0.repeated }
        let others = await answers(
            to: bundle.entries.filter { repeats[$0.index] == nil }, since: start)
        let named = Set(bundle.entries.compactMap { $0.request?.interaction.changedRecord })
        var rest = earlier[...]
        var entries = [EntryOutcome]()
        // Remaining entries that certainly wrote; a deletion may not have.
        var ahead = repeats.count { $0?.deletes == false }
        for (entry, repeated) in zip(bundle.entries, repeats) {
            guard let repeated else {
                if let answer = others[entry.index] { entries.append(answer) }
                continue
            }
            if repeated.deletes {
                // An erased record has no row to compare, so go by the count.
                let isNext =
                    rest.first?.row.map { row in
                        row.deleted && row.type == repeated.type
                            && repeated.id.map { $0 == row.fhirID } ?? !named.contains(
                                row.reference)
                    } ?? (rest.count > ahead)
                let nothing = WriteOutcome(effect: .unchanged, row: nil, receipt: nil)
                entries.append(.written(isNext ? rest.removeFirst() : nothing))
                continue
            }
            ahead -= 1
            guard let next = rest.popFirst() else { throw RepeatedWrite.isAnother }
            try await records.replays.check(next, repeats: repeated)
            // The record that satisfied the condition may be hidden by now.
            if next.effect == .unchanged, let row = next.row {
                try request.reader?.requireKnown(row)
            }
            entries.append(.written(next))
        }
        return BundleOutcome(kind: .transaction, entries: entries, transaction: nil, isReplay: true)
    }

    // MARK: Batch

    /// Commits entries concurrently, each under its own intent. Those with the same target keep
    /// their order.
    private func batch(_ bundle: BundleReader) async throws -> BundleOutcome {
        let start = ContinuousClock.now
        let shared = together()
        let batch = try BatchPlan(bundle, records: records, shared.request)
        let entries = await shared.sideBySide(bundle.entries, since: start) {
            await shared.entry($0, batch)
        }
        var outcome = BundleOutcome(kind: .batch, entries: entries, transaction: nil)
        let written = outcome.written
        outcome.isReplay =
            written.contains(where: \.isReplay)
            && written.allSatisfy { $0.isReplay || $0.effect == .unchanged }
        return outcome
    }

    private func entry(_ entry: BundleEntry, _ batch: BatchPlan) async -> EntryOutcome {
        await Self.catching {
            if let problem = entry.problem {
                throw NodeError(.badRequest, problem.diagnostics, issues: [problem])
            }
            try entry.requireRecord()
            guard let position = batch.position[entry.index] else {
                return try await answer(to: entry)
            }
            return .written(try await write(entry, position, batch))
        }
    }

    private func write(
        _ entry: BundleEntry, _ position: Int, _ batch: BatchPlan
    ) async throws -> WriteOutcome {
        let idempotency = try records.replays.reservation(request, entry: entry.index)
        let turn = await records.turns.take(
            entry.request?.interaction.changedTarget.map { [$0] } ?? [])
        defer { turn.end() }
        var attempt = 1
        while true {
            if let idempotency, let repeated = try entry.repeated,
                let earlier = try await records.replays.outcome(under: idempotency, of: repeated)
            {
                return earlier
            }
            var planner = try records.planner(request)
            planner.commitments = batch.commitments
            let resolver = ReferenceResolver(index: records.index, request, isTransaction: false)
            guard
                let write = try await BundlePlan.write(
                    entry, position: position, planner: planner, resolver: resolver,
                    records: records)
            else { return WriteOutcome(effect: .unchanged, row: nil, receipt: nil) }
            if write.satisfiedBy != nil { return records.outcome(write, nil) }
            let intent = records.committer.intentBytes([write], request, first: position)
            do {
                let committed = try await records.committer.commit(
                    [write], intentBytes: intent, stamps: batch.stamps(position),
                    caller: request.caller, idempotency: idempotency)
                return records.outcome(write, committed)
            } catch let refusal as LedgerRefusal {
                try records.retry(refusal, attempt: &attempt)
            }
        }
    }
}

extension BundleEntry {
    /// An error about its resource, with the entry's place in the bundle.
    func locating(_ error: NodeError) -> NodeError {
        NodeError(
            error.code, "entry \(index): \(error.message)", hint: error.hint,
            issues: error.issues.map { issue in
                var issue = issue
                issue.expression =
                    "Bundle.entry[\(index)].resource" + (issue.expression.map { "/" + $0 } ?? "")
                return issue
            })
    }

    /// Refuses Subscriptions, which are not records: a read would find none, and a delete would not
    /// end one.
    fileprivate func requireRecord() throws {
        guard request?.interaction.type == "Subscription" else { return }
        throw NodeError(
            .unprocessable,
            "entry \(index) targets a Subscription, which is not supported in a bundle",
            hint: "send it as a separate request to /fhir/Subscription")
    }

    /// What a retry of the entry must match; `nil` if it writes nothing.
    fileprivate var repeated: RepeatedWrite? {
        get throws {
            guard let request, request.interaction.writes else { return nil }
            var write = RepeatedWrite(
                type: request.interaction.type, id: request.interaction.selector?.id)
            switch request.method {
            case .delete: write.deletes = true
            case .patch: write.patch = try resource.map(ResourcePatch.init(resource:))
            default: write.content = resource?.rawBytes
            }
            return write
        }
    }
}

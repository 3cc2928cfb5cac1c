import Contracts
import FHIR
import Identity
import LedgerCore
import LedgerRuntime
package import NodeSupport
import Vault

/// Single writes: create, update, delete.
extension Records {
    /// Creates a resource, or finds the one that `ifNoneExist` names.
    package func create(
        type: String, body: [UInt8], ifNoneExist: String? = nil, _ request: WriteRequest
    ) async throws -> WriteOutcome {
        let resource = try parse(body)
        let repeated = RepeatedWrite(type: type, content: resource.rawBytes)
        return try await single(request, repeated) { planner in
            try planner.validate(resource, type: type)
            let target = try planner.createTarget(
                type: type, ifNoneExist: ifNoneExist, resource: resource, position: 0)
            return try await self.plan(target, resource, planner)
        }
    }

    /// Writes the next version of a resource, or creates it under the client's id.
    package func update(
        type: String, id: String, body: [UInt8], ifMatch: String? = nil, _ request: WriteRequest
    ) async throws -> WriteOutcome {
        let resource = try parse(body)
        let repeated = RepeatedWrite(type: type, id: id, content: resource.rawBytes)
        return try await single(request, repeated, on: .id(id)) { planner in
            try planner.validate(resource, type: type)
            guard resource["id"]?.string == id else {
                throw NodeError(
                    .badRequest, "the resource's id does not match the id in the URL",
                    hint: "use the same id in both")
            }
            let target = try planner.updateTarget(
                type: type, id: id, ifMatch: ifMatch, position: 0)
            return try await self.plan(target, resource, planner)
        }
    }

    /// Updates the one resource that matches the criteria, or creates one.
    package func update(
        type: String, criteria: String, body: [UInt8], ifMatch: String? = nil,
        _ request: WriteRequest
    ) async throws -> WriteOutcome {
        let resource = try parse(body)
        let repeated = RepeatedWrite(type: type, content: resource.rawBytes)
        return try await single(request, repeated, on: .criteria(criteria)) { planner in
            try planner.validate(resource, type: type)
            let target = try planner.updateTarget(
                type: type, criteria: criteria, resource, ifMatch: ifMatch, position: 0)
            return try await self.plan(target, resource, planner)
        }
    }

    /// Deletes a resource; deleting what is not there is no error.
    package func delete(
        type: String, id: String, ifMatch: String? = nil, _ request: WriteRequest
    ) async throws -> WriteOutcome {
        try await delete(type: type, .id(id), ifMatch: ifMatch, request)
    }

    /// Deletes a resource by id, or by criteria that only it matches.
    package func delete(
        type: String, _ selector: ResourceSelector, ifMatch: String? = nil, _ request: WriteRequest
    ) async throws -> WriteOutcome {
        let repeated = RepeatedWrite(type: type, id: selector.id, deletes: true)
        return try await single(request, repeated, on: selector) { planner in
            guard
                let target = try planner.deleteTarget(
                    type: type, selector, ifMatch: ifMatch, position: 0)
            else { return nil }
            var write = planner.deletion(target)
            try await self.finish(&write, planner)
            return write
        }
    }

    /// The date of a new version, in ms since 1970: never before the newest block.
    package var writeTimeMs: UInt64 { max(clock(), committer.engine.head.tip.timeMs) }

    /// Throws while `--backup-wait` cannot be kept. It comes before the search for an earlier
    /// attempt, which may be stored and not backed up.
    private func requireBackup() throws {
        if let refusal = committer.engine.guards.barrier?.refusal { throw refusal }
    }

    func parse(_ body: [UInt8]) throws -> JSONView {
        do {
            let document = try JSONDocument(input: body)
            guard document.root.kind == .object else {
                throw NodeError(.badRequest, "the body is not a JSON object")
            }
            return document.root
        } catch let error as JSONError {
            throw NodeError(
                .badRequest, error.description,
                hint: "send one FHIR resource as application/fhir+json",
                issues: [Issue(.structure, "\(error)")])
        }
    }

    func plan(
        _ target: Planner.Target, _ resource: JSONView, settled: Set<String> = [],
        _ planner: Planner
    ) async throws -> PlannedWrite {
        let resolver = ReferenceResolver(index: index, planner.request, isTransaction: false)
        let references =
            target.satisfiedBy == nil
            ? try resolver.replacements(in: resource, settled: settled) : []
        var write = planner.write(target, resource: resource, references: references)
        try await finish(&write, planner)
        return write
    }

    /// The sidecar of a record's newest version.
    func newestSidecar(_ record: Identifier) async throws -> Sidecar? {
        guard let row = try index.current(record: record) else { return nil }
        do {
            return try Sidecar(bytes: try await vault.openSidecar(row.locator))
        } catch {
            throw VaultProblem.error(error)
        }
    }

    /// - Parameter isCommitted: whether the author has already committed to the content, so the
    ///   write tier and commitment format need no lookup.
    package func planner(_ request: WriteRequest, isCommitted: Bool = false) throws -> Planner {
        try requireBackup()
        let isStamped = isCommitted || request.stamp != nil || request.caller.tier == .ownKey
        let patients = KnownPatients(committer.indexer)
        return Planner(
            index: index, indexer: committer.indexer, state: state,
            reservationKeys: reservationKeys, request: request, nowMs: writeTimeMs,
            leastTier: isStamped ? 0 : try state.accessPolicy(of: request.caller.member).writeTier,
            byElements: try request.stamp?.byElements ?? (!isCommitted && state.takesElements()),
            patient: { try patients.patient(named: $0) },
            sensitivity: sensitivity)
    }

    /// Plans, commits and checks one write.
    func single(
        _ request: WriteRequest, _ repeated: RepeatedWrite, on selector: ResourceSelector? = nil,
        _ plan: (Planner) async throws -> PlannedWrite?
    ) async throws -> WriteOutcome {
        await request.checked([try await commit(request, repeated, on: selector, plan)])[0]
    }

    /// Plans and commits one write, replanning after a concurrent write unless that breaks the
    /// caller's condition.
    private func commit(
        _ request: WriteRequest, _ repeated: RepeatedWrite, on selector: ResourceSelector?,
        _ plan: (Planner) async throws -> PlannedWrite?
    ) async throws -> WriteOutcome {
        let idempotency = try replays.reservation(request, entry: 0)
        let turn = await turns.take(selector.map { [$0.target(repeated.type)] } ?? [])
        defer { turn.end() }
        var attempt = 1
        while true {
            if let idempotency,
                let earlier = try await replays.outcome(under: idempotency, of: repeated)
            {
                return earlier
            }
            let planner = try self.planner(request)
            guard var write = try await plan(planner) else {
                return WriteOutcome(effect: .unchanged, row: nil, receipt: nil)
            }
            if request.skipsUnchanged, write.satisfiedBy == nil {
                write.satisfiedBy = try await version(repeatedBy: write, request)
            }
            if write.satisfiedBy != nil {
                try await committer.engine.guards.barrier?.flush()
                return self.outcome(write, nil)
            }
            var writes = [write]
            if request.provenance != nil, let provenance = try await provenance(of: writes, planner)
            {
                writes.append(provenance)
                writes.inherit()
                write = writes[0]
            }
            let intent = committer.intentBytes(writes, request)
            do {
                let committed = try await committer.commit(
                    writes, intentBytes: intent,
                    stamps: request.stamp?.stamps(intents: [Intent.id(of: intent)]) ?? [],
                    caller: request.caller, idempotency: idempotency)
                var outcome = outcome(write, committed)
                if write.sidecar.form == .fhirJSON,
                    write.content.count <= ResponseMemoryBudget.smallBytes
                {
                    outcome.written = StoredVersion(
                        row: write.row, sidecar: write.sidecar, content: write.content)
                }
                return outcome
            } catch let refusal as LedgerRefusal {
                try retry(refusal, attempt: &attempt)
            }
        }
    }

    func outcome(_ write: PlannedWrite, _ committed: CommittedTransaction?) -> WriteOutcome {
        if let existing = write.satisfiedBy {
            state.pending.track(record: existing.record)
            return WriteOutcome(effect: .unchanged, row: existing, receipt: nil)
        }
        return WriteOutcome(
            effect: effect(of: write.row), row: write.row, receipt: committed?.receipt)
    }

    /// What a version did. It is written, so a failure of the index must not fail the request.
    func effect(of row: VersionRow) -> WriteOutcome.Effect {
        if row.deleted { return .deleted }
        let isCreation = FailureLog.attempt("reading a record's history") {
            try index.isCreation(row)
        }
        return isCreation == true ? .created : .updated
    }

    /// Returns if replanning may help; otherwise throws the refusal as an API error.
    package func retry(_ refusal: LedgerRefusal, attempt: inout Int) throws {
        let again = ["version-conflict", "claim-held", "record-exists"].contains(refusal.reason)
        attempt += 1
        guard again, attempt <= Records.attemptsMax else {
            throw LedgerProblem.error(refusal.reason)
        }
    }
}

/// Translates a contract's refusal into an API error.
package enum LedgerProblem {
    package static func error(_ reason: String) -> NodeError {
        switch reason {
        case "version-conflict", "record-exists", "claim-held":
            NodeError(
                .conflict, "another write came first (\(reason))",
                hint: "read the newest version and repeat your change")
        case "outside-window":
            NodeError(
                .badRequest, "the current time is outside the signature's validity window",
                hint: "check the clock of the signing machine, then sign again")
        case "duplicate":
            NodeError(
                .conflict, "this signed intent was already accepted",
                hint: "sign a new intent for a new write")
        case "contract-paused":
            NodeError(
                .unavailable, "the members have paused the records contract; nothing was stored",
                hint: "reads still work; `cairn network contracts` shows what is paused")
        case "record-erased":
            NodeError(.gone, "this record was permanently erased; nothing can be written to it")
        case "legal-hold":
            NodeError(
                .conflict, "legal-hold: a record under a legal hold must be kept",
                hint: "`cairn erasure list` names the officer who placed it")
        case "erasure-waits", "erasure-closed", "same-officer":
            NodeError(
                .conflict, "the ledger refused the transaction: \(reason)",
                hint: "`cairn erasure list` shows the request's status and who may act next")
        case "policy-not-met", "key-revoked", "stamp-invalid", "stamp-missing", "unknown-author",
            "stamp-not-allowed", "not-custodian":
            NodeError(
                .forbidden, "the ledger refused the transaction: \(reason)",
                hint: "records and labels are written with a valid key and a role that writes, "
                    + "such as practitioner or nurse; ask an administrator")
        case "webauthn-malformed":
            NodeError(
                .refusedByLedger, "the ledger refused the transaction: \(reason)",
                hint: "this passkey signs once an administrator has run `cairn network activate`")
        case "hand-over-broken", "hand-over-not-holder", "hand-over-redirected", "hand-over-forked",
            "hand-over-not-accepted":
            NodeError(
                .forbidden, "the ledger refused the transaction: \(reason)",
                hint: "each hand-over names the previous signature and one receiver, and only that "
                    + "key can accept it; sign the intent again"
            )
        default:
            NodeError(.refusedByLedger, "the ledger refused the transaction: \(reason)")
        }
    }
}

import Contracts
import FHIR
package import Identity
package import LedgerCore
import LedgerRuntime
package import NodeSupport
import Replication

/// Checks and commits the intents that one caller built.
///
/// Items succeed or fail independently. Content is stored only if it matches its commitment, and
/// passes the same checks as a FHIR write.
package struct IntentSubmitter: Sendable {
    private let records: Records
    private let caller: Caller
    private let reader: (any WriteAuthorizer)?
    private let validate: Validation

    /// Longest media type that is kept.
    private static let mediaTypeBytesMax = 255

    package typealias Validation = @Sendable (Intent, [EStamp]) async throws -> Void
    private typealias Outcome = Result<SubmittedOutcome, NodeError>

    /// - Parameters:
    ///   - reader: the caller's access to existing records; `nil` hides nothing.
    ///   - validate: checks intents of other contracts against this node's local data.
    package init(
        _ records: Records, caller: Caller, reader: (any WriteAuthorizer)?,
        validate: @escaping Validation
    ) {
        self.records = records
        self.caller = caller
        self.reader = reader
        self.validate = validate
    }

    /// Commits the items, which are stored, signed and ordered in groups.
    package func submit(_ items: [SubmittedItem]) async -> [Result<SubmittedOutcome, NodeError>] {
        let groups = SubmittedGroup.cut(items)
        if groups.count == 1 { return await submit(group: items[...]) }
        return await withTaskGroup(of: (Int, [Outcome]).self) { tasks in
            for group in groups {
                tasks.addTask { (group.lowerBound, await submit(group: items[group])) }
            }
            var parts = [(Int, [Outcome])]()
            for await part in tasks { parts.append(part) }
            return parts.sorted { $0.0 < $1.0 }.flatMap(\.1)
        }
    }

    /// Commits a group of one kind.
    private func submit(group items: ArraySlice<SubmittedItem>) async -> [Outcome] {
        var outcomes = [Outcome?](repeating: nil, count: items.count)
        var places = [Int]()
        var ready = [PreparedWrites]()
        for (place, item) in items.enumerated() {
            do {
                ready.append(try await prepare(item))
                places.append(place)
            } catch let refusal as EarlyRefusal {
                outcomes[place] = .success(refusal.outcome)
            } catch {
                outcomes[place] = .failure(Self.problem(error))
            }
        }
        let results = await records.committer.commit(ready, caller: caller)
        for (place, result) in zip(places, results) {
            outcomes[place] = result.map { SubmittedOutcome(receipt: $0.receipt) }
                .mapError(Self.problem)
        }
        return outcomes.map { $0 ?? .failure(NodeError(.damaged, "the item was not committed")) }
    }

    /// Translates a failure into an API error.
    package static func problem(_ error: any Error) -> NodeError {
        switch error {
        case let error as NodeError: error
        case let error as MalformedBytes: NodeError(.badRequest, error.description)
        case let refusal as LedgerRefusal: LedgerProblem.error(refusal.reason)
        default: NodeError(.damaged, "the item was not committed")
        }
    }

    /// Checks an item and plans what it writes.
    private func prepare(_ item: SubmittedItem) async throws -> PreparedWrites {
        let received = try item.intent.get()
        let intent = received.intent
        guard !item.stamps.isEmpty || intent.author == caller.person else {
            throw NodeError(
                .forbidden, "the node signs only on behalf of the caller",
                hint: "sign the intent with its author's key")
        }
        guard intent.contract == Contracts.Name.records.rawValue else {
            guard item.contents.isEmpty else {
                throw NodeError(
                    .badRequest, "only commands of the records contract may carry content")
            }
            guard !item.stamps.isEmpty else { throw MalformedBytes("transaction", .tooMany) }
            try reader?.requireRoom(forQuestionOf: caller)
            try await validate(intent, item.stamps)
            try records.committer.timestamps.requireInTime()
            try reader?.requireRoom(for: intent, item.stamps, by: caller)
            return PreparedWrites(intent: received, stamps: item.stamps)
        }
        try reader?.requireNotSuspended(intent.author)
        let writes = try RecordsCommand.writes(intent.command)
        guard writes.count == item.contents.count else {
            throw NodeError(
                .badRequest, "the command has \(writes.count) writes, not \(item.contents.count)",
                hint: "send one content for each write, in order")
        }
        try records.committer.requireOpen()
        let request = WriteRequest(
            caller: caller, idempotencyKey: item.idempotencyKey, reader: reader)
        var planner = try records.planner(request, isCommitted: true)
        if writes.count > 1 {
            planner.together = Set(try writes.compactMap { try current($0)?.reference })
        }
        var planned = [PlannedWrite]()
        for (write, content) in zip(writes, item.contents) {
            planned.append(try await plan(write, content, author: intent.author, planner))
        }
        planned.inherit()
        return PreparedWrites(
            intent: received, stamps: item.stamps, writes: planned,
            naming: try records.committer.naming(received),
            idempotency: try records.replays.reservation(request, entry: 0))
    }

    private func plan(
        _ write: RecordsCommand.Write, _ content: SubmittedContent, author: Identifier,
        _ planner: Planner
    ) async throws -> PlannedWrite {
        let isOpened = write.commitment.opens(content.content, secret: content.secret) {
            ElementLines.visit(content.content, $0)
        }
        guard isOpened else {
            throw NodeError(
                .badRequest, "a content does not match its commitment",
                hint: "compute the commitment from the exact bytes and the secret that you send")
        }
        guard content.mediaType.utf8.count <= Self.mediaTypeBytesMax else {
            throw NodeError(.badRequest, "a media type is too long")
        }
        let current = try current(write)
        // A hidden record gives the same conflict as an absent one.
        let isHidden =
            try current.map { try planner.request.reader?.hides($0, for: .update) ?? false }
            ?? false
        guard !isHidden, (current.map(records.index.newest) ?? 0) == write.previous else {
            throw LedgerProblem.error("version-conflict")
        }
        var target = Planner.Target(
            record: write.record, previous: write.previous, type: current?.type ?? "Binary",
            fhirID: current?.fhirID ?? write.record.description, position: 0,
            lastUpdatedMs: max(
                Int64(clamping: records.writeTimeMs), (current?.lastUpdatedMs ?? 0) + 1))
        let form = self.form(content)
        var resource: JSONView?
        if form == .fhirJSON {
            let view = try records.parse(content.content)
            target.type = view["resourceType"]?.string ?? ""
            try planner.validate(view, type: target.type)
            guard current == nil || current?.type == target.type else {
                throw NodeError(.unprocessable, "a record's resource type cannot change")
            }
            resource = view
        } else if form.isFile, target.type != "Binary" {
            throw NodeError(
                .unprocessable,
                "a record's resource type cannot change, and a file must be a Binary")
        }
        var planned = try planner.submitted(
            target, write, content, form: form, resource: resource, author: author)
        try await records.finish(&planned, planner)
        return planned
    }

    /// The version that a write follows. The ledger is ahead of the index, so a record that it
    /// lacks needs no index lookup.
    private func current(_ write: RecordsCommand.Write) throws -> VersionRow? {
        if write.previous == 0, try records.state.record(write.record) == nil { return nil }
        return try records.index.current(record: write.record)
    }

    private func form(_ content: SubmittedContent) -> Sidecar.Form {
        if content.isSealed { return .sealed }
        if content.content.isEmpty { return .tombstone }
        return content.mediaType.hasPrefix("application/fhir+json")
            ? .fhirJSON : .init(mediaType: content.mediaType)
    }
}

extension Planner {
    /// Plans the write of content for which its author has made the commitment.
    func submitted(
        _ target: Target, _ write: RecordsCommand.Write, _ content: SubmittedContent,
        form: Sidecar.Form, resource: JSONView?, author: Identifier
    ) throws -> PlannedWrite {
        var sidecar = Sidecar(
            record: target.record, version: target.previous + 1, type: target.type,
            fhirID: target.fhirID, lastUpdatedMs: target.lastUpdatedMs, form: form, author: author)
        sidecar.mediaType = content.mediaType
        sidecar.contentBytes = UInt64(content.content.count)
        if let resource {
            let resolver = ReferenceResolver(index: index, request, isTransaction: false)
            sidecar.edits = ServerFields.edits(
                for: resource, id: target.fhirID, versionId: Int(sidecar.version),
                lastUpdatedMs: target.lastUpdatedMs,
                references: try resolver.replacements(in: resource))
        }
        var random = SystemRandomNumberGenerator()
        return PlannedWrite(
            record: target.record, previous: target.previous, content: content.content,
            secret: content.secret, commitment: write.commitment, sidecar: sidecar,
            locator: Identifier(using: &random))
    }
}

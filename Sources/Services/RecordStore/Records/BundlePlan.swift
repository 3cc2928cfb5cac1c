import FHIR
import LedgerCore
import NodeSupport

/// The writes of a transaction bundle. Targets are chosen before content is planned, so that
/// references between entries resolve.
struct BundlePlan {
    /// In the bundle's order.
    private(set) var writes: [PlannedWrite] = []
    /// The position among the writes of each entry that writes, by the entry's index.
    private(set) var position: [Int: Int] = [:]
    /// The positions of conditional creates that a later entry's new record satisfies.
    private var omitted: Set<Int> = []

    /// The ledger applies writes in order, so it cannot take those that are `omitted`.
    var ledgerWrites: [PlannedWrite] {
        omitted.isEmpty
            ? writes : writes.indices.filter { !omitted.contains($0) }.map { writes[$0] }
    }

    /// An entry with its target record. For a patch, the entry holds the patched resource.
    private struct Step {
        let entry: BundleEntry
        var target: Planner.Target
        /// `Records.Patched.settled`.
        var settled: Set<String> = []
        /// The position of the write that satisfies its condition.
        var satisfier: Int?

        /// Whether it creates a record under an id that the server chose.
        var isNew: Bool { entry.request?.method == .post && target.satisfiedBy == nil }
    }

    /// - Parameter files: the content of Binary entries, by their `fullUrl`.
    init(
        _ bundle: BundleReader, files: [String: [UInt8]], records: Records, _ request: WriteRequest
    ) async throws {
        // All resources that its patches read share one memory budget.
        var planner = try records.planner(request.together())
        let resolver = ReferenceResolver(
            index: records.index, request, isTransaction: true)
        let steps = try await BundlePlan.steps(of: bundle, resolver, planner, records)
        var changed = Set<String>()
        for step in steps {
            if step.target.satisfiedBy == nil, !changed.insert(step.target.reference).inserted {
                throw BundlePlan.overlap(step.entry)
            }
            position[step.entry.index] = step.target.position
        }
        planner.created = Set(steps.filter(\.isNew).map(\.target.reference))
        planner.together = changed
        // A condition is reserved once. It creates again only for the first entry that meets it.
        var conditions = Set<Digest>()
        for step in steps {
            var write =
                if let bytes = step.entry.fullUrl.flatMap({ files[$0] }) {
                    try planner.file(step.target, binary: step.entry.resource, bytes)
                } else {
                    try BundlePlan.write(step, planner, resolver)
                }
            do {
                try await records.finish(&write, planner)
            } catch let error as NodeError where error.issues.first?.expression != nil {
                throw step.entry.locating(error)
            }
            let again = write.claims.filter { claim in
                write.satisfiedBy == nil && claim.kind == .condition
                    && !conditions.insert(claim.id).inserted
            }.map(\.id)
            if !again.isEmpty, let claim = step.target.held.first,
                try !resolver.entries(meeting: claim.criteria, of: step.target.type)
                    .contains(where: { $0.target.record == write.record })
            {
                throw NodeError.repeatedCondition(creator: "an entry before \(step.entry.index)")
            }
            write.claims.removeAll { again.contains($0.id) }
            write.sidecar.claims.removeAll { again.contains($0.id) }
            writes.append(write)
        }
        for (place, step) in steps.enumerated() {
            guard let other = step.satisfier else { continue }
            writes[place].satisfiedBy = writes[other].row
            guard other > place, writes[other].previous == 0 else { continue }
            // Signatures and replays pair each entry with one write on the ledger.
            guard request.stamp == nil, request.idempotencyKey == nil else {
                throw NodeError(
                    .badRequest,
                    "the condition of entry \(step.entry.index) matches the later entry "
                        + "\(steps[other].entry.index)",
                    hint: "swap them: signed requests and those with an Idempotency-Key need that")
            }
            omitted.insert(place)
        }
        if let provenance = try await records.provenance(of: writes, planner) {
            writes.append(provenance)
        }
        writes.inherit()
    }

    /// How many conditions may depend on each other in a row. Each round reads the entries again.
    private static let roundsMax = 8

    /// The targets of all entries that write, in the bundle's order. Those with a condition are
    /// chosen last, each after the entries that it refers to.
    private static func steps(
        of bundle: BundleReader, _ resolver: ReferenceResolver, _ planner: Planner,
        _ records: Records
    ) async throws -> [Step] {
        var steps: [Step] = []
        var waiting: [(entry: BundleEntry, position: Int, awaited: [String])] = []
        let writing = bundle.entries.filter { $0.request?.interaction.writes == true }
        let fullURLs = Set(writing.compactMap(\.fullUrl))
        for entry in writing {
            let position = steps.count + waiting.count
            if let request = entry.request, let condition = request.condition {
                let awaited = try resolver.fullURLs(
                    in: condition[...], of: request.interaction.type, where: fullURLs.contains)
                if request.method != .delete {
                    waiting.append((entry, position, awaited))
                    continue
                }
                guard awaited.isEmpty else {
                    throw unresolved(entry, "another entry, but deletions come first")
                }
            }
            guard let step = try await step(entry, position, [], planner, records) else { continue }
            resolver.add(step.entry, step.target)
            steps.append(step)
        }
        // Deletions come first (http://hl7.org/fhir/R4/http.html#trules), so they match no
        // condition.
        let deleted = Set(
            steps.filter { $0.entry.request?.method == .delete }.map(\.target.reference))
        // An update can satisfy a create, but not the other way round.
        waiting =
            waiting.filter { $0.entry.request?.method != .post }
            + waiting.filter { $0.entry.request?.method == .post }
        for _ in 0..<roundsMax where !waiting.isEmpty {
            let open = Set(waiting.compactMap(\.entry.fullUrl))
            for (entry, position, awaited) in waiting where open.isDisjoint(with: awaited) {
                var condition: String?
                if !awaited.isEmpty, let request = entry.request, let sent = request.condition {
                    condition = try resolver.resolved(condition: sent, of: request.interaction.type)
                }
                let next = try await step(
                    entry, position, deleted, planner, records, condition: condition)
                guard var step = next else { continue }
                try match(&step, among: resolver, deleted)
                resolver.add(step.entry, step.target)
                steps.append(step)
            }
            waiting.removeAll { open.isDisjoint(with: $0.awaited) }
            resolver.pending.refresh()
        }
        if let entry = waiting.first?.entry {
            throw unresolved(entry, "itself, or to more than \(roundsMax - 1) others in a row")
        }
        return steps.sorted { $0.target.position < $1.target.position }
    }

    /// Tests a condition that no stored resource meets on the transaction's other entries.
    private static func match(
        _ step: inout Step, among resolver: ReferenceResolver, _ deleted: Set<String>
    ) throws {
        if let found = step.target.satisfiedBy, deleted.contains(found.reference) {
            step.target.satisfiedBy = nil
        }
        guard let claim = step.target.held.first, step.target.satisfiedBy == nil else { return }
        var found = try resolver.entries(meeting: claim.criteria, of: step.target.type)
        guard step.target.conditional || found.isEmpty else { throw overlap(step.entry) }
        // Creates run before updates, so an update satisfies the condition only if it updates this
        // very resource.
        found = try found.filter { [step] in
            try $0.isCreate || resolver.finds($0.target, step.entry, as: step.target)
        }
        if found.count(where: { !$0.isReplaced }) == 1 { found.removeAll(where: \.isReplaced) }
        guard found.count < 2 else { throw NodeError.severalMatches(step.target.type) }
        step.target.satisfiedBy = found.first.map { row(of: $0.target) }
        step.satisfier = found.first?.target.position
    }

    private static func unresolved(_ entry: BundleEntry, _ what: String) -> NodeError {
        NodeError(
            .badRequest, "the condition of entry \(entry.index) refers to \(what)",
            hint: "use a chain instead, such as patient.identifier=system|value")
    }

    private static func overlap(_ entry: BundleEntry) -> NodeError {
        NodeError(
            .badRequest, "entry \(entry.index) changes the same resource as another entry",
            hint: "a transaction may change each resource once, by its id or by a condition")
    }

    /// Chooses an entry's target; `nil` if it writes nothing.
    ///
    /// - Parameter condition: replaces the entry's own.
    private static func step(
        _ entry: BundleEntry, _ position: Int, _ deleted: Set<String>, _ planner: Planner,
        _ records: Records, condition: String? = nil
    ) async throws -> Step? {
        guard let request = entry.request else { return nil }
        let type = request.interaction.type
        let ifMatch = request.ifMatch
        let target: Planner.Target?
        let selector = condition.map(ResourceSelector.criteria) ?? request.interaction.selector
        switch (request.method, selector, entry.resource) {
        case (.post, _, let resource):
            target = try planner.createTarget(
                type: type, ifNoneExist: condition ?? request.ifNoneExist, resource: resource,
                position: position)
        case (.put, .id(let id)?, _):
            target = try planner.updateTarget(
                type: type, id: id, ifMatch: ifMatch, position: position)
        case (.put, .criteria(let criteria)?, let resource?):
            target = try planner.updateTarget(
                type: type, criteria: criteria, resource, ifMatch: ifMatch, position: position,
                deleted: deleted)
        case (.delete, let selector?, _):
            target = try planner.deleteTarget(
                type: type, selector, ifMatch: ifMatch, position: position)
        case (.patch, let selector?, let resource?):
            let patched = try await records.patched(
                type: type, selector, with: try ResourcePatch(resource: resource), ifMatch: ifMatch,
                position: position, planner)
            return Step(
                entry: entry.with(resource: patched.resource), target: patched.target,
                settled: patched.settled)
        default: target = nil
        }
        return target.map { Step(entry: entry, target: $0) }
    }

    /// The row that a planned creation will have.
    private static func row(of target: Planner.Target) -> VersionRow {
        VersionRow(
            record: target.record, type: target.type, fhirID: target.fhirID,
            version: target.previous + 1, deleted: false, lastUpdatedMs: target.lastUpdatedMs,
            locator: target.record)
    }

    /// Plans the write of one batch entry.
    static func write(
        _ entry: BundleEntry, position: Int, planner: Planner, resolver: ReferenceResolver,
        records: Records
    ) async throws -> PlannedWrite? {
        if let resource = entry.resource, let request = entry.request,
            request.method == .post || request.method == .put
        {
            try planner.validate(resource, type: request.interaction.type)
        }
        guard let step = try await step(entry, position, [], planner, records) else { return nil }
        var write = try write(step, planner, resolver)
        try await records.finish(&write, planner)
        return write
    }

    private static func write(
        _ step: Step, _ planner: Planner, _ resolver: ReferenceResolver
    ) throws -> PlannedWrite {
        guard let resource = step.entry.resource, step.entry.request?.method != .delete else {
            return planner.deletion(step.target)
        }
        let references =
            step.target.satisfiedBy == nil
            ? try resolver.replacements(
                in: resource, fullURL: step.entry.fullUrl, settled: step.settled) : []
        return planner.write(step.target, resource: resource, references: references)
    }
}

extension BundleRequest {
    /// The criteria of a conditional create, update, patch or delete.
    fileprivate var condition: String? {
        if case .criteria(let criteria) = interaction.selector { return criteria }
        return method == .post ? ifNoneExist : nil
    }
}

extension Interaction {
    /// How an update, patch or delete names its resource.
    var selector: ResourceSelector? {
        switch self {
        case .update(_, let id), .patch(_, let id), .delete(_, let id): .id(id)
        case .conditionalUpdate(_, let query), .conditionalPatch(_, let query),
            .conditionalDelete(_, let query):
            .criteria(query)
        default: nil
        }
    }
}

/// The writes of a batch: which entries write and, if the author signed it, their e-stamps. One
/// signature covers all intents.
struct BatchPlan: Sendable {
    /// By the entry's index.
    private(set) var position: [Int: Int] = [:]
    private var stampsByPosition: [[EStamp]] = []
    /// The commitments of a signed batch, by position.
    private(set) var commitments: [Commitment] = []

    init(_ bundle: BundleReader, records: Records, _ request: WriteRequest) throws {
        let planner = try records.planner(request)
        var intents = [Digest]()
        for entry in bundle.entries {
            guard entry.request?.interaction.writes == true else { continue }
            let index = position.count
            position[entry.index] = index
            guard let stamp = request.stamp else { continue }
            let resource = entry.request?.method == .delete ? nil : entry.resource
            let commitment = planner.commitment(
                to: resource.map { Array($0.rawBytes) } ?? [], resource,
                secret: stamp.secret(index))
            commitments.append(commitment)
            let write = StampedRequest.Write(
                commitment: commitment, conditional: entry.request?.ifNoneExist != nil)
            intents.append(
                Intent.id(
                    of: stamp.intent(
                        network: records.committer.network, channel: records.committer.channel,
                        writes: [write], first: index
                    ).bytes))
        }
        if let stamp = request.stamp {
            stampsByPosition = stamp.stamps(intents: intents).map { [$0] }
        }
    }

    /// The author's signatures for one write; none if the node signs on their behalf.
    func stamps(_ position: Int) -> [EStamp] {
        position < stampsByPosition.count ? stampsByPosition[position] : []
    }
}

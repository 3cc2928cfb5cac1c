import AccessAudit
import Contracts
package import FHIR
package import FHIRSearch
import Identity
import LedgerCore
import NodeSupport
package import RecordStore
package import SearchIndex

/// A service that lists the codes behind `:in`, `:not-in`, `:above` and `:below`.
package protocol CodeSetSource: Sendable {
    /// - Parameter reader: terminology is read as the caller sees it.
    /// - Throws: `NodeError` where the set is not known, or too large to search by.
    func codes(in set: CodeSet, _ reader: RecordReader) async throws -> [TokenMatch]
}

extension RecordReader {
    /// A page of matches. Hidden records are not counted, and do not affect page boundaries.
    package func search(_ query: SearchQuery) async throws -> SearchPage {
        try await search([query])
    }

    /// A page of one search across several types.
    package func search(_ queries: [SearchQuery]) async throws -> SearchPage {
        guard let query = queries.first else { throw NodeError(.badRequest, "no type to search") }
        let warnings = try await prepare(queries)
        let audit = SearchAudit(reader: doing(.search))
        let scope = audit.reader.scope
        var plan = try await searchPlan(queries)
        for place in plan.queries.indices { plan.queries[place].countsFewOnly = true }
        var page = try plan.page(in: scope, self)
        try plan.requireIndexedChains(in: scope, self)
        let fitting = try await records.fitting(page.found.map(\.row), room)
        if fitting < page.found.count {
            for place in plan.queries.indices { plan.queries[place].limit = fitting }
            page = try plan.page(in: scope, self)
        }
        var total = page.total
        if total == nil, query.needsTotal { total = try await plan.count(in: scope, self) }
        let plans = plan.queries
        let included =
            query.includes.isEmpty
            ? [] : try await includes.resolve(query.includes, with: page.found)
        let shown = try page.found.filter(audit.noteShown)
        for found in page.linked { _ = try audit.reader.authorize(.listing, found) }
        let isWhole = query.cursor == nil && page.nextCursor == nil && !query.isCountOnly
        let hasCounted = try !isWhole && audit.noteCounted(plans, beside: shown)
        let naming = plans.first { SealedMark.query(beside: $0) != nil } ?? plans[0]
        let sealed = try records.index.sealedDocuments(naming, in: scope)
        let hasSealed = try sealed > 0 && audit.noteSealed(naming, beside: shown)
        if shown.isEmpty && !hasCounted && !hasSealed {
            trail.add(AccessNote(.listing, of: nil, nil))
        }
        let (versions, unread) = try await open(
            (shown + included.filter(SearchAudit(reader: doing(.reading)).noteShown)).map(\.row))
        // Other members may hold what has no link here. Asking them takes a round trip, so it is
        // done only where an empty list would be read as "no allergies" or "no medication".
        let essential = [
            "AllergyIntolerance", "Condition", "MedicationRequest", "MedicationStatement",
        ]
        var emptyFor: Identifier?
        if shown.isEmpty, isWhole, essential.contains(query.type) {
            for case .reference(let parameter, let targets) in plans[0].clauses
            where targets.count == 1 && SearchPlan.personParameters.contains(parameter) {
                emptyFor = try records.index.current(type: "Patient", fhirID: targets[0].id)?.record
            }
            // A link adds targets, and must not change the answer if it is hidden.
            if plan.people.count == 1 { emptyFor = emptyFor ?? plan.people[0].record }
        }
        let withheld = adding(
            warnings + upgradeWarnings(plans),
            to: try await withheld(from: plan, query, shown, emptyFor: emptyFor))
        let matches = Set(shown.map { $0.row.locator })
        var result = SearchPage(
            versions: versions.filter { matches.contains($0.row.locator) }, total: total,
            nextCursor: page.nextCursor, withheld: withheld,
            sealedDocuments: sealed, unread: unread)
        result.included = versions.filter { !matches.contains($0.row.locator) }
        result.isOfOwnPatients = try plans.contains {
            // Whoever finds no Patient by her number must not conclude that she is new.
            let namesPatient = $0.type != "Patient" && $0.clauses.contains(where: \.isOfFew)
            return try !namesPatient && isLimitedToTeam($0.type)
        }
        result.summary = query.summary
        result.elements = query.elements
        return result
    }

    /// A warning where a chain runs on entries that an earlier release wrote.
    private func upgradeWarnings(_ queries: [IndexQuery]) -> [Issue] {
        guard queries.contains(where: { $0.clauses.contains(where: \.followsReferences) }),
            records.index.reindexing.state.upgrade != nil
        else { return [] }
        let text = "until reindexing ends, chains may miss contained resources and Bundle entries"
        return [Issue(.transient, severity: .warning, text)]
    }

    private func adding(_ warnings: [Issue], to other: NodeError?) -> NodeError? {
        guard let first = warnings.first else { return other }
        return NodeError(
            .unavailable, other?.message ?? first.diagnostics, hint: other?.hint,
            issues: (other?.issues ?? []) + warnings)
    }

    /// The queries with the codes of the value sets and hierarchies that they name.
    package func resolved(_ queries: [SearchQuery]) async throws -> [SearchQuery] {
        let wanted = Set(queries.flatMap(\.codeSets))
        guard !wanted.isEmpty else { return queries }
        guard let source = access.services.all((any CodeSetSource).self).first else {
            throw NodeError(.badRequest, "this node has no terminology service")
        }
        var sets: [CodeSet: [TokenMatch]] = [:]
        var codes = 0
        for set in wanted {
            sets[set] = try await source.codes(in: set, self)
            codes += sets[set]?.count ?? 0
            guard codes <= IndexLimits.alternativesMax else {
                throw NodeError(
                    .badRequest, "the search names more than \(IndexLimits.alternativesMax) codes",
                    hint: "use a smaller value set")
            }
        }
        return try records.index.parsing { _ in
            try queries.map { query in
                var query = query
                try query.resolve(sets)
                return query
            }
        }
    }

    /// Opens search results; an unreadable record does not block the others.
    private func open(
        _ rows: [VersionRow]
    ) async throws -> (versions: [StoredVersion], unread: [VersionRow]) {
        await records.bring(rows)
        let start = ContinuousClock.now
        var versions = [StoredVersion]()
        var unread = [VersionRow]()
        var problem: NodeError?
        for row in rows {
            do {
                versions += try await records.open(
                    [row], for: .decided, isDecided: true, room: room
                ).map(redacted)
            } catch let error as NodeError where error.isOfOne(since: start) {
                unread.append(row)
                problem = problem ?? error
            }
        }
        // An empty page would say that there is nothing.
        if versions.isEmpty, let problem { throw problem }
        return (versions, unread)
    }

    /// Why records are missing from an answer about some people, as the issues of its
    /// OperationOutcome.
    package func omissions(_ missing: [MissingMember]) -> [Issue] {
        let withheld = withheldCopies.map {
            Issue(
                .transient, severity: .warning,
                "some shared copies of other members' records are omitted: \($0.message)")
        }
        var seen: Set<String> = []
        return [withheld].compactMap(\.self)
            + missing.map(\.issue).filter { seen.insert($0.diagnostics).inserted }
    }

    /// `SearchPage.withheld`, whose issues are `omissions`.
    private func withheld(
        from plan: SearchPlan, _ query: SearchQuery, _ shown: [FoundRecord],
        emptyFor patient: Identifier?
    )
        async throws -> NodeError?
    {
        let asksForRecords = plan.queries.contains { $0.type != "Patient" }
        var missing: [MissingMember] = []
        if let patient {
            missing = try await self.missing.members(asking: patient)
        } else if asksForRecords, !plan.people.isEmpty {
            missing = try await self.missing.members(of: plan.people)
        } else if asksForRecords {
            missing = try await self.missing.losses {
                let people = query.criteria.filter { SearchPlan.personParameters.contains($0.code) }
                var found = people.isEmpty && !isPatientOrGuardian ? [] : shown
                for case .reference(_, let targets) in people.map(\.clause) {
                    found += try targets.compactMap {
                        try records.index.found(type: "Patient", fhirID: $0.id)
                    }.filter(knows)
                }
                return found
            }
        }
        guard withheldCopies != nil || !missing.isEmpty else { return nil }
        let names = Set(missing.map(\.name)).sorted().joined(separator: ", ")
        return NodeError(
            .unavailable, withheldCopies?.message ?? "records at \(names) are missing",
            hint: withheldCopies?.hint, issues: omissions(missing))
    }

    /// A page of the versions of one resource, newest first.
    package func history(type: String, id: String, _ asked: HistoryQuery) async throws
        -> HistoryPage
    {
        try await records.history(type: type, id: id, asked, as: self)
    }

    /// A page of the versions of all resources of a type, or of all types, newest first. It is
    /// decided and audited as a search is, and each earlier version as when it is read.
    package func history(type: String?, _ asked: HistoryQuery) async throws -> HistoryPage {
        if let type { try requireScope(.search, type) }
        let finding = doing(.search)
        var query = IndexHistoryQuery(
            type: type, sinceMs: asked.sinceMs, limit: asked.count, cursor: asked.cursor)
        query.currentMs = asked.currentMs
        if let type, Self.supportingTypes.contains(type) {
            try await findSupporting()
        } else if isPatientOrGuardian {
            query.subjects = try ownSubjects()
        }
        // Features keep records of types of their own, such as EPCIS events.
        let visible = finding.scope
        var scope = IndexScope { row in
            try FHIRDefinitions.shared.isResourceType(row.type) && visible.admits(row)
        }
        scope.bound = visible.bound
        let (versions, brokenOff) = try await visibleVersions(query, in: scope)
        let fitting = try await records.fitting(versions.prefix(asked.count).map(\.row), room)
        var next = brokenOff
        if fitting < versions.count {
            next = try records.index.ask {
                try $0.historyCursor(after: versions[fitting - 1].place)
            }
        }
        let shown = try versions.prefix(fitting).filter {
            try finding.authorize($0.row.type == "Patient" ? .listing : .opening, $0.of)
        }
        if shown.isEmpty { trail.add(AccessNote(.listing, of: nil, nil)) }
        await records.bring(shown.map(\.row).filter { !$0.deleted })
        var entries = [HistoryEntry]()
        for (row, found, _) in shown {
            do {
                let entry = try await records.historyEntry(row, isDecided: true, room: room)
                if try entry.stored.map({ try isShown($0, of: found, by: .search) }) ?? true {
                    entries.append(try redacted(entry))
                }
            } catch let error as NodeError where error.code == .gone {
                // It was erased since the index was asked.
            }
        }
        let isWhole = asked.cursor == nil && next == nil
        return HistoryPage(
            versions: entries, total: isWhole ? entries.count : nil, nextCursor: next)
    }

    /// Versions that the index is asked for beyond a page, so that a few hidden ones cost no
    /// further query, which would take measurably longer.
    private static let spareVersions = 8

    /// The versions that the caller may see, up to one more than the limit. Not audited.
    ///
    /// `brokenOff` is the cursor at which the index ran out of time before it had so many.
    private func visibleVersions(_ asked: IndexHistoryQuery, in scope: IndexScope) async throws
        -> (versions: [RecordIndex.PlacedVersion], brokenOff: String?)
    {
        var query = asked
        var visible: [RecordIndex.PlacedVersion] = []
        while true {
            query.limit = asked.limit - visible.count + Self.spareVersions
            let page = try records.index.history(query, in: scope)
            await records.bring(page.versions.filter(needsOwnDecision).map(\.row))
            let start = ContinuousClock.now
            for version in page.versions {
                if try await isHidden(version, since: start) { continue }
                visible.append(version)
                if visible.count > asked.limit { return (visible, nil) }
            }
            guard page.nextCursor != nil, page.versions.count == query.limit else {
                return (visible, page.nextCursor)
            }
            query.cursor = page.nextCursor
        }
    }

    /// The scope has decided about a deletion, and about the only version of a local record.
    private func needsOwnDecision(_ version: RecordIndex.PlacedVersion) -> Bool {
        !version.row.deleted && (version.of.row.version > 1 || version.of.data.share != nil)
    }

    /// A version that does not open stays undecided, so that only its own page fails.
    private func isHidden(
        _ version: RecordIndex.PlacedVersion, since start: ContinuousClock.Instant
    ) async throws -> Bool {
        guard needsOwnDecision(version) else { return false }
        do {
            let stored = try await records.open(
                version.row, for: .rule, isDecided: true, room: room)
            return try !isShown(stored, of: version.of, by: .search, isAudited: false)
        } catch let error as NodeError where error.code == .gone || error.isOfOne(since: start) {
            return error.code == .gone
        }
    }
}

extension IndexClause {
    /// Whether the clause selects specific records, or the records of specific patients.
    var isOfFew: Bool {
        switch self {
        case .fhirId, .record, .subject: true
        case .reference(_, let targets): targets.allSatisfy { ($0.type ?? "Patient") == "Patient" }
        case .token(let parameter, let codes, let negated):
            parameter == "identifier" && !negated
                && codes.allSatisfy { if case .system = $0 { false } else { true } }
        case .any(let clauses): clauses.allSatisfy(\.isOfFew)
        default: false
        }
    }
}

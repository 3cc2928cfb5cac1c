import LedgerCore
import SQLite

/// Finds the row ids of the undeleted resources that match a clause, without looking at others.
struct ClauseSeek {
    private enum Source {
        case keys(KeyScan)
        case select(SQLSelect)
        case records(Set<Identifier>)
        case fhirIds(Set<String>)
        /// A chain, sought backwards from its far end, without applying the scope there.
        case link(CompiledLink, ClauseSeek)
    }

    /// Their union gives the ids, possibly with duplicates.
    private var sources: [Source]
    private var type: Int64
    /// If it seeks nothing but exact values, their keys without the resource.
    private var values: [PostingKey]?
    /// `false` if the seek also finds resources that do not match the clause.
    private(set) var isExact = true
    /// Whether it looks at every value of its parameter.
    private(set) var looksAtAll = false

    private static let selectByRecord =
        "SELECT id, type, deleted FROM resources r " + Postings.ofRecord
    private static let selectByFHIRID =
        "SELECT id, type, deleted FROM resources r " + Postings.ofFHIRID

    /// `nil` for clauses that cannot be sought, such as negations.
    init?(_ clause: CompiledClause, type: Int64, _ db: Database) throws {
        self.type = type
        switch clause {
        case .entry(let parameter, let test):
            guard let found = try EntryScans(test, type: type, parameter: parameter, db) else {
                return nil
            }
            sources = found.scans.map(Source.keys)
            values = found.values
            isExact = found.isExact
            looksAtAll = found.looksAtAll
        case .fhirId(let ids): sources = [.fhirIds(ids)]
        case .record(let records): sources = [.records(records)]
        case .subject(let subjects):
            let keys = subjects.sorted().map { PostingKey.subject($0).name(type).name(0) }
            sources = keys.map { .keys(KeyScan($0)) }
            values = keys
        case .lastUpdated(let matches):
            sources = matches.flatMap(\.instants).map { instants in
                .select(
                    SQLSelect(
                        sql: """
                            SELECT id FROM resources
                            WHERE type = ? AND deleted = 0 AND last_updated BETWEEN ? AND ?
                            """,
                        arguments: [type, instants.first, instants.last].map(SQLValue.integer)))
            }
        case .link(let link):
            guard link.urlParameter == nil,
                let inner = try ClauseSeek(link.inner, type: link.farType, db)
            else { return nil }
            sources = [.link(link, inner)]
            isExact = inner.isExact
            looksAtAll = inner.looksAtAll
        case .not: return nil
        case .all(let parts):
            let seeks = try parts.compactMap { try ClauseSeek($0, type: type, db) }
            guard let first = seeks.first else { return nil }
            self = first
            isExact = false
        case .any(let parts):
            let seeks = try parts.compactMap { try ClauseSeek($0, type: type, db) }
            guard seeks.count == parts.count else { return nil }
            sources = seeks.flatMap(\.sources)
            isExact = seeks.allSatisfy(\.isExact)
            looksAtAll = seeks.contains(where: \.looksAtAll)
        }
    }

    /// The one value whose keys yield each resource once and in order, if there is such.
    var ordered: PostingKey? { values?.count == 1 ? values?.first : nil }

    /// Those of some ascending ids that the seek finds; `nil` if it would read rows for that, or
    /// more than so many keys.
    func filter(_ ids: [Int64], _ postings: Postings, keysMax: Int) throws -> [Int64]? {
        guard let first = ids.first, let last = ids.last else { return [] }
        var scans = [KeyScan]()
        for case .keys(let scan) in sources { scans.append(scan) }
        // A seek costs about as much as reading three rows.
        guard scans.count == sources.count, !looksAtAll, 3 * scans.count < ids.count else {
            return nil
        }
        for (place, value) in (values ?? []).enumerated() {
            scans[place] = KeyScan(value)
            scans[place].begin(at: value.resource(first))
            scans[place].end(with: value.resource(last))
        }
        var found = [Int64]()
        var keys = 0
        for var scan in scans {
            let filter = scan.filter.take()
            let isComplete = try postings.forEach(scan) { key in
                keys += 1
                if filter?(key) ?? true { found.append(key.resource) }
                return keys <= keysMax
            }
            guard isComplete else { return nil }
        }
        return found.filter { id in
            let place = ids.partitioningIndex { $0 >= id }
            return place < ids.count && ids[place] == id
        }.sortedUniquely()
    }

    /// Whether `forEach` gives other ids when it is estimating.
    var isEstimated: Bool {
        sources.contains { if case .link(let link, _) = $0 { link.isReverse } else { false } }
    }

    /// Visits the ids in no order, until the visitor returns `false`.
    ///
    /// - Parameter isEstimating: a reverse chain gives the ids at its far end instead, which tell
    ///   its cost and are much cheaper to find.
    /// - Returns: whether all were visited.
    @discardableResult
    func forEach(
        _ postings: Postings, isEstimating: Bool = false, _ visit: (Int64) throws -> Bool
    ) throws -> Bool {
        try sources.allSatisfy { source in
            switch source {
            case .keys(let scan): return try postings.forEach(scan) { try visit($0.resource) }
            case .select(let select):
                let rows = try postings.db.rows(select.sql, select.arguments)
                while let row = try rows.next() {
                    guard try visit(row.integer(0)) else { return false }
                }
                return true
            case .records(let records):
                return try records.allSatisfy {
                    let id = try postings.row(Self.selectByRecord, record: $0, read: living) ?? nil
                    return try id.map(visit) ?? true
                }
            case .fhirIds(let ids):
                return try ids.allSatisfy { try living($0, postings).map(visit) ?? true }
            case .link(let link, let inner) where link.isReverse && isEstimating:
                return try inner.forEach(postings, visit)
            case .link(let link, let inner): return try follow(link, inner, postings, visit)
            }
        }
    }

    private func living(_ row: Row) -> Int64? {
        row.integer(1) == type && row.integer(2) == 0 ? row.integer(0) : nil
    }

    private func living(_ fhirId: String, _ postings: Postings) throws -> Int64? {
        try postings.row(Self.selectByFHIRID, type: type, fhirId: fhirId, read: living) ?? nil
    }

    private func follow(
        _ link: CompiledLink, _ inner: ClauseSeek, _ postings: Postings,
        _ visit: (Int64) throws -> Bool
    ) throws -> Bool {
        var known: Set<String> = []
        let far = try postings.db.statement(Candidate.select + "resources r WHERE r.id = ? LIMIT 1")
        return try inner.forEach(postings) { id in
            let targets = try far.first([.integer(id)]) { row in
                link.isReverse ? try link.nearIds(of: Candidate(row)) : [row.fhirId]
            }
            return try (targets ?? []).filter { known.insert($0).inserted }.allSatisfy { target in
                guard !link.isReverse else {
                    return try living(target, postings).map(visit) ?? true
                }
                let key = PostingKey.references(link.parameter, to: target.utf8)
                return try postings.forEach(KeyScan(key.name(type).name(link.farType))) {
                    try visit($0.resource)
                }
            }
        }
    }
}

/// A statement with its arguments.
struct SQLSelect {
    let sql: String
    let arguments: [SQLValue]
}

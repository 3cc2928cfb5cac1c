import FHIR
import FHIRSearch
import NodeSupport
import SearchIndex

/// Resolves what the references of a request point to: entries of the same bundle, resources of
/// this server that are named by their whole URL, and conditional references by a search. The text
/// as sent stays; replacements become edits applied on read.
final class ReferenceResolver {
    private let index: RecordIndex
    private let scope: IndexScope
    private let reader: (any WriteAuthorizer)?
    private let base: ServerBase?
    private let isTransaction: Bool
    /// By the `fullUrl` of the entry.
    private var targets: [String: Target] = [:]
    /// What entries without a `fullUrl` will be, by the `Type/id` that they have in the bundle.
    private var unnamed: [String: Set<String>] = [:]
    /// Whether a `fullUrl` is more than a URN: only those are found by relative references.
    private var hasURLs = false
    /// Conditional references already looked up: a bundle repeats the same few hundreds of times.
    private var found: [String: String] = [:]
    let pending: PendingResources

    /// What an entry's resource will be.
    private struct Target {
        /// `Type/id`.
        let reference: String
        /// The version that is written; `nil` where an existing resource stands for the entry.
        let version: UInt32?
        /// The version that the entry gives itself.
        let sentVersion: String?
    }

    /// - Parameter request: supplies the server's base URL and the author's access.
    init(index: RecordIndex, _ request: WriteRequest, isTransaction: Bool) {
        self.index = index
        scope = request.reader?.scope ?? .whole
        reader = request.reader
        base = request.base
        pending = PendingResources(index, request)
        self.isTransaction = isTransaction
    }

    /// The resource of `entry` will be `target`.
    func add(_ entry: BundleEntry, _ target: Planner.Target) {
        if target.satisfiedBy == nil { pending.add(entry, target) }
        guard let fullURL = entry.fullUrl else {
            if let id = entry.resource?["id"]?.string {
                unnamed["\(target.type)/\(id)", default: []].insert(target.reference)
            }
            return
        }
        targets[fullURL] = Target(
            reference: target.reference,
            version: target.satisfiedBy == nil ? target.previous + 1 : nil,
            sentVersion: entry.resource?["meta"]?["versionId"]?.string)
        hasURLs = hasURLs || !fullURL.hasPrefix("urn:")
    }

    /// The replacements for one resource.
    ///
    /// - Parameters:
    ///   - fullURL: of its entry, the base for relative references.
    ///   - settled: references that stay as they are.
    /// - Throws: `NodeError` for a conditional reference that matches none or several, for one that
    ///   may mean several entries, and for a `urn:uuid:` reference in a transaction that no entry
    ///   has.
    func replacements(
        in resource: JSONView, fullURL: String? = nil, settled: Set<String> = []
    ) throws -> [(occurrence: ReferenceOccurrence, replacement: String)] {
        // References between the entries of a stored Bundle are left unchanged.
        let isBundle = resource["resourceType"]?.isString("Bundle") ?? false
        let inner = isBundle ? ReferenceResolver.fullURLs(resource) : []
        let root = isBundle ? nil : fullURL.flatMap { RESTfulURL($0)?.root } ?? base?.url
        var result: [(occurrence: ReferenceOccurrence, replacement: String)] = []
        for occurrence in ReferenceFinder.references(in: resource) {
            guard !inner.contains(occurrence.text), !settled.contains(occurrence.text) else {
                continue
            }
            let named = entry(occurrence, root: root)
            if let text = try named ?? (isBundle ? nil : unnamedEntry(occurrence)) {
                if text != occurrence.text { result.append((occurrence, text)) }
                continue
            }
            // Make it relative: later, a local file's URL could not be told from a remote one.
            if occurrence.kind == .url, !isBundle, let own = base?.resource(occurrence.text),
                own.hasPrefix("Binary/")
            {
                result.append((occurrence, own))
            }
            guard occurrence.kind == .reference else { continue }
            switch occurrence.target {
            case .conditional(let type, let query):
                let target = try lookUp(type: type, query: query, text: occurrence.text)
                result.append((occurrence, target))
            case .absolute(let url, _, _):
                if !isBundle, let own = base?.resource(url) { result.append((occurrence, own)) }
            case .urn where isTransaction && occurrence.text.hasPrefix("urn:uuid:"):
                throw NodeError(
                    .badRequest, "a urn:uuid reference matches no entry of the transaction",
                    hint: "set that fullUrl on the entry that it refers to")
            default: continue
            }
        }
        return result
    }

    /// The new text of a reference that names an entry of the bundle.
    private func entry(_ occurrence: ReferenceOccurrence, root: String?) -> String? {
        // Spares hashing the URL of every code system.
        guard hasURLs || occurrence.text.utf8.starts(with: "urn:".utf8) else { return nil }
        if hasURLs, occurrence.kind == .uri, case .absolute = occurrence.target { return nil }
        if let exact = targets[occurrence.text] { return exact.reference }
        guard hasURLs else { return nil }
        switch occurrence.target {
        case .relative(let type, let id, let version):
            guard let root else { return nil }
            return entry("\(root)/\(type)/\(id)", version, text: occurrence.text)
        case .absolute(let url, _, _):
            guard let parts = RESTfulURL(url), let version = parts.version else { return nil }
            return entry(parts.unversioned, version, text: occurrence.text)
        default: return nil
        }
    }

    /// The new text of a reference to an entry without a `fullUrl`. Many clients use its id in the
    /// bundle, which may be another resource's id here.
    private func unnamedEntry(_ occurrence: ReferenceOccurrence) throws -> String? {
        guard occurrence.kind != .uri, let meant = unnamed[occurrence.text] else { return nil }
        guard meant.count == 1 else {
            throw NodeError(
                .badRequest, "a reference matches several entries of the transaction",
                hint: "give each of them a fullUrl")
        }
        return meant.first
    }

    /// Resolves a versioned reference to the written version, if the entry is that version.
    /// Otherwise it is kept, or loses its version if the resource gets a new id.
    private func entry(_ fullURL: String, _ version: String?, text: String) -> String? {
        guard let target = targets[fullURL] else { return nil }
        guard let version else { return target.reference }
        let keepsID = fullURL.hasSuffix("/" + target.reference)
        if let written = target.version, target.sentVersion ?? (keepsID ? nil : version) == version
        {
            return "\(target.reference)/_history/\(written)"
        }
        return keepsID ? text : target.reference
    }

    private static func fullURLs(_ bundle: JSONView) -> Set<String> {
        Set(bundle["entry"]?.elementsOrSelf.compactMap { $0["fullUrl"]?.string } ?? [])
    }

    private func lookUp(type: String, query: String, text: String) throws -> String {
        if let known = found[text] { return known }
        let query = try resolved(condition: query, of: type)
        let search = try index.writeCondition(type: type, QueryString.pairs(query), base: base)
        let matches = try matches(search)
        guard matches.count == 1 else {
            throw NodeError(
                .preconditionFailed,
                "a conditional reference to \(type) matches "
                    + (matches.isEmpty ? "nothing" : "more than one resource"),
                hint: "load the resource it refers to first, and use criteria that match only "
                    + "that one"
            )
        }
        found[text] = matches[0]
        return matches[0]
    }

    /// The first few resources that a search will find once the transaction is carried out:
    /// conditional references come last in it (http://hl7.org/fhir/R4/http.html#trules).
    private func matches(_ search: SearchQuery) throws -> [String] {
        var rows = try index.matches(search, atMost: 2, in: scope)
        let former = try pending.ids(of: search.type, resolved)
        if rows.contains(where: { former[$0.fhirID] != nil }) {
            rows = try index.matches(search, atMost: 2 + former.count, in: scope)
                .filter { former[$0.fhirID] == nil }
        }
        try reader?.noteNamed(rows)
        try index.noteChains(of: search, to: rows, reader)
        let made = try pending.found(by: search, resolved)
        let found = rows.map(\.reference) + made.map(\.target.reference)
        guard found.count > 1 else { return found }
        // Among merged duplicates, prefer the surviving Patient.
        let inUse =
            try rows.filter { try !index.isReplaced($0) }.map(\.reference)
            + made.filter { !$0.isReplaced }.map(\.target.reference)
        return inUse.count == 1 ? inUse : found
    }

    /// The entries so far whose resources meet a condition.
    func entries(meeting criteria: String, of type: String) throws -> [PendingResources.Change] {
        guard pending.has(type) else { return [] }
        let search = try index.writeCondition(type: type, QueryString.pairs(criteria), base: nil)
        return try pending.found(by: search, resolved)
    }

    /// Whether a conditional update would find what an entry creates.
    func finds(_ update: Planner.Target, _ entry: BundleEntry, as target: Planner.Target) throws
        -> Bool
    {
        guard update.previous == 0, let claim = update.held.first, let resource = entry.resource
        else { return false }
        let search = try index.writeCondition(
            type: update.type, QueryString.pairs(claim.criteria), base: nil)
        return try pending.matches(resolved(entry, resource), as: target, search)
    }

    /// A resource with its references to the entries so far resolved.
    private func resolved(_ entry: BundleEntry, _ resource: JSONView) throws -> JSONView {
        guard resource["resourceType"]?.isString("Bundle") == false else { return resource }
        let root = entry.fullUrl.flatMap { RESTfulURL($0)?.root } ?? base?.url
        let edits = try ReferenceFinder.references(in: resource).compactMap { found -> Edit? in
            guard found.kind == .reference,
                let text = try self.entry(found, root: root) ?? unnamedEntry(found)
            else { return nil }
            return Edit(
                offset: found.range.lowerBound - resource.range.lowerBound,
                deleted: found.range.count, inserted: found.replacement(text))
        }
        guard !edits.isEmpty else { return resource }
        return try JSONDocument(parsing: try Edits.apply(edits, to: Array(resource.rawBytes))).root
    }

    /// A condition with `Type/id` wherever it refers to one of the entries so far.
    func resolved(condition: String, of type: String) throws -> String {
        try condition.split(separator: "&").map { part in
            let named = try fullURLs(in: part, of: type) { targets[$0] != nil }
            guard !named.isEmpty, var pair = try QueryString.pairs(String(part)).first else {
                return String(part)
            }
            // Longest first, because one may begin with another.
            for url in named.sorted(by: { $0.count > $1.count }) {
                pair.value = pair.value.replacing(url, with: targets[url]?.reference ?? url)
            }
            return pair.name + "=" + SearchCriterion.escape(pair.value)
        }.joined(separator: "&")
    }

    /// The entries that a condition refers to. An identifier that equals a `fullUrl` refers to
    /// none.
    func fullURLs(in condition: Substring, of type: String, where isEntry: (String) -> Bool) throws
        -> [String]
    {
        guard isTransaction else { return [] }
        return try index.parsing { _ in try QueryString.pairs(String(condition)) }.flatMap {
            pair -> [String] in
            let words = pair.value.utf8.split { ", \"()".utf8.contains($0) }
            guard words.contains(where: { isEntry(String(Substring($0))) }) else { return [] }
            return try index.writeCondition(type: type, [pair], base: nil).criteria
                .flatMap(\.clause.urls).filter(isEntry)
        }
    }
}

extension IndexClause {
    /// The URLs and URNs that it compares references with.
    fileprivate var urls: [String] {
        switch self {
        case .reference(_, let targets): targets.map(\.id).filter { $0.contains(":") }
        case .chain(_, let inner), .reverseChain(_, let inner), .not(let inner): inner.urls
        case .any(let clauses), .all(let clauses): clauses.flatMap(\.urls)
        default: []
        }
    }
}

import FHIR
package import SearchIndex

/// Where a resource stands inside a stored one, and what its references can reach there.
struct Embedding {
    /// Added to both budgets, so that no resource of an ordinary size meets them.
    private static let spareBytes = 256 << 10

    /// Contained resources by `#id`.
    private var contained: [String: JSONView] = [:]
    /// The resources of a Bundle by `fullUrl` and by `Type/id`.
    private var entries: [String: JSONView] = [:]
    /// The references that were followed to get here.
    fileprivate var depth = 0
    /// What may still be indexed one reference away, and further away. Resources that refer to each
    /// other would otherwise multiply without bound.
    fileprivate var bytesLeft: (direct: Int, further: Int)

    init(stored resource: JSONView) {
        bytesLeft = (
            Self.spareBytes + 4 * resource.range.count, Self.spareBytes + resource.range.count
        )
        enter(resource)
    }

    fileprivate mutating func enter(_ container: JSONView) {
        contained = [:]
        for resource in container.items("contained") {
            if let id = resource["id"]?.string { contained["#" + id] = resource }
        }
    }

    fileprivate mutating func enter(bundle: JSONView) {
        entries = [:]
        for entry in bundle.items("entry") {
            guard let resource = entry["resource"], let type = resource["resourceType"]?.string
            else { continue }
            if let id = resource["id"]?.string { entries["\(type)/\(id)"] = resource }
            if let url = entry["fullUrl"]?.string { entries[url] = resource }
        }
    }

    fileprivate func target(of reference: String) -> JSONView? {
        if reference.hasPrefix("#") { return contained[reference] }
        guard !entries.isEmpty else { return nil }
        let end = reference.firstRange(of: "/_history/")?.lowerBound ?? reference.endIndex
        return entries[String(reference[..<end])]
    }
}

/// The entries by which chains reach embedded resources; see `IndexLink.embeddedName`.
extension EntryCollector {
    /// The Bundle parameters that refer to its first entry, and that entry's type.
    static let firstResources = ["composition": "Composition", "message": "MessageHeader"]

    /// Indexes a document or message Bundle by its first resource.
    mutating func addFirst(_ first: JSONView, _ type: String, _ name: String) {
        guard Self.firstResources[name] == type, let bundle = resource else { return }
        if let id = first["id"]?.string { add(name, .reference(type: type, id: id)) }
        var inside = embedding ?? Embedding(stored: bundle)
        inside.enter(bundle: bundle)
        embed(first, as: name + EntrySuffix.first, isEntry: true, inside)
    }

    /// Indexes the target of a reference if it is embedded, and returns whether it is.
    mutating func addEmbedded(_ reference: String, _ form: ValueForm, _ name: String) -> Bool {
        let isContained = reference.utf8.first == UInt8(ascii: "#")
        if isContained, embedding == nil { embedding = resource.map(Embedding.init) }
        guard var inside = embedding, let target = inside.target(of: reference),
            let type = target["resourceType"]?.string, FHIRDefinitions.shared.isResourceType(type)
        else { return false }
        guard form.target ?? type == type,
            embedded.insert("\(name) \(target.range.lowerBound)").inserted
        else { return true }
        add(name + EntrySuffix.embedded, .text(""))
        if inside.depth == 0 {
            inside.bytesLeft.direct -= target.range.count
        } else {
            inside.bytesLeft.further -= target.range.count
        }
        guard inside.depth < SearchCriterion.chainDepthMax else { return true }
        inside.depth += 1
        let fits =
            min(inside.bytesLeft.direct, inside.bytesLeft.further) >= 0
            && entries.count < SearchIndexer.entriesMax / 2
        let link = IndexLink(parameter: name, type: type)
        let mark = SearchEntry(fits ? link.embeddedName : link.skippedName, IndexLink.embeddedMark)
        if embedded.insert(mark.parameter).inserted {
            entries.append(mark)
            outward?.append(mark)
        }
        if fits { embed(target, as: mark.parameter, isEntry: !isContained, inside) }
        return true
    }

    private mutating func embed(
        _ target: JSONView, as name: String, isEntry: Bool, _ inside: Embedding
    ) {
        var inner = EntryCollector(embedding: inside, outward: [])
        if isEntry { inner.embedding?.enter(target) }
        // A change of custom parameters reindexes only their own types, so they are left out.
        SearchIndexer.collect(target, .standard, into: &inner)
        // The id of a contained resource is local, and must not pass for a stored one's.
        if isEntry, let id = target["id"]?.string {
            inner.add("_id", .token(system: nil, code: id))
        }
        embedding?.bytesLeft = (inner.embedding ?? inside).bytesLeft
        add(name, .group(inner.entries))
        var known = Set<SearchEntry>()
        let leaving = (inner.outward ?? []).filter { known.insert($0).inserted }.map {
            SearchEntry(IndexLink.name(of: $0.parameter, inside: name), $0.value)
        }
        entries += leaving
        outward? += leaving
    }
}

extension IndexLink {
    /// Marks a resource with an embedded target of this step that was beyond the budget.
    fileprivate var skippedName: String { embeddedName + ":skipped" }
}

extension IndexClause {
    /// One of these holds where a chain of this clause leads to a target that was not indexed.
    package var skippedTargets: [IndexClause] {
        func step(_ inner: IndexClause, _ wrap: (IndexClause) -> IndexClause) -> [IndexClause] {
            let further = inner.skippedTargets
            return further.isEmpty ? [] : [wrap(.anyOf(further))]
        }
        switch self {
        case .chain(let link, let inner):
            return [.token(parameter: link.skippedName, anyOf: [.noSystem(code: "#")])]
                + step(inner) { .chain(link, $0) }
        case .reverseChain(let link, let inner): return step(inner) { .reverseChain(link, $0) }
        case .not(let inner): return inner.skippedTargets
        case .any(let parts), .all(let parts): return parts.flatMap(\.skippedTargets)
        default: return []
        }
    }
}

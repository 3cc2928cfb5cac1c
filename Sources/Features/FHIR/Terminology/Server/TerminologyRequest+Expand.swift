import CairnKit

extension TerminologyRequest {
    /// Codes in one response, about 1.5 MB; `count` and `offset` page through more.
    static let expansionCodesMax = 10_000
    /// Each word of `filter` is compared with every name of every code.
    private static let filterWordsMax = 8

    private static let flags = [
        "activeOnly", "includeDesignations", "includeDefinition", "excludeNested",
        "excludeNotForUI", "excludePostCoordinated",
    ]

    /// The value set of `$expand` and `$validate-code`.
    func valueSet() async throws -> JSONView {
        let wanted = try canonical("url", version: "valueSetVersion")
        guard let valueSet = try await target("ValueSet", inline: "valueSet", wanted) else {
            throw NodeError.missing("url, valueSet or an id in the URL")
        }
        return valueSet
    }

    /// `ValueSet/$expand`. Expansions are flat, and have no post-coordinated codes.
    func expand() async throws -> JSONObject {
        try allow(
            ["url", "valueSet", "valueSetVersion", "filter", "offset", "count", "displayLanguage"]
                + Self.flags)
        let offset = try input.integer("offset", atLeast: 0)
        let count = try input.integer("count", atLeast: 0)
        var echoed: [JSONObject?] = try Self.flags.map {
            JSONObject.parameter($0, "valueBoolean", try input.flag($0))
        }
        echoed += [
            JSONObject.parameter("filter", "valueString", try input.text("filter")),
            JSONObject.parameter("displayLanguage", "valueCode", try input.text("displayLanguage")),
            JSONObject.parameter("offset", "valueInteger", offset),
            JSONObject.parameter("count", "valueInteger", count),
        ]
        let valueSet = try await valueSet()
        let expander = Expander(library)
        let members = try filtered(try await expander.members(of: valueSet))
        let page = members.dropFirst(offset ?? 0).prefix(count ?? .max)
        guard page.count <= Self.expansionCodesMax else {
            throw NodeError.terminology(
                .tooCostly,
                "the expansion has \(members.count) codes; use filter, or offset and a count of "
                    + "at most \(Self.expansionCodesMax)")
        }
        echoed += expander.versions.sorted().map { JSONObject.parameter("version", "valueUri", $0) }
        let unclosed = JSONObject(["url": Expander.unclosedExtension, "valueBoolean": true])
        let expansion = JSONObject([
            "extension": expander.isUnclosed ? [unclosed] : [JSONObject](),
            "identifier": RandomUUID.urn(), "timestamp": Instant.format(nowMs),
            "total": members.count, "offset": offset ?? count.map { _ in 0 },
            "parameter": echoed.compactMap { $0 }, "contains": try page.map(entry),
        ])
        let hasDefinition = try input.flag("includeDefinition") ?? false
        let dropped = ["text", "expansion"] + (hasDefinition ? [] : ["compose", "contained"])
        return JSONObject(copying: valueSet, without: Set(dropped)).adding(["expansion": expansion])
    }

    private func filtered(_ members: [Member]) throws -> [Member] {
        let words = try input.text("filter")?.split(separator: " ").map(String.init) ?? []
        guard words.count <= Self.filterWordsMax,
            words.allSatisfy({ $0.utf8.count <= SearchCriterion.partBytesMax })
        else {
            throw OperationInput.malformed(
                "filter", expected: "at most \(Self.filterWordsMax) short words")
        }
        let isActiveOnly = try input.flag("activeOnly") ?? false
        let isForUI = try input.flag("excludeNotForUI") ?? false
        return members.filter { member in
            let concept = member.concept
            if isActiveOnly && concept.isInactive || isForUI && concept.isAbstract { return false }
            return words.allSatisfy { word in
                ([concept.code] + member.names).contains { TextSearch.finds(word, in: $0) }
            }
        }
    }

    private func entry(_ member: Member) throws -> JSONObject {
        let concept = member.concept
        var entry = JSONObject(["system": member.system])
        if concept.isAbstract { entry.add("abstract", true) }
        if concept.isInactive { entry.add("inactive", true) }
        entry.add("version", member.version)
        entry.add("code", concept.code)
        entry.add("display", member.display(in: try input.text("displayLanguage")))
        if try input.flag("includeDesignations") ?? false {
            entry.add("designation", (member.listed?.designations ?? []) + concept.designations)
        }
        return entry
    }
}

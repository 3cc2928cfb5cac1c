import CairnKit

extension TermIndex {
    /// Concepts that one request may load below a code.
    private static let descendantsMax = 20_000

    /// Whether it is the release that a version asks for. SNOMED CT's is a date, or a URI with an
    /// edition and optionally a date (https://hl7.org/fhir/R4/snomedct.html#version).
    func isVersion(_ version: String?) throws -> Bool {
        guard let version, version != summary.version else { return true }
        let uri = #/http://snomed\.info/x?sct/([0-9]+)(?:/version/([0-9]{8}))?/#
        guard system == .snomed, let (_, edition, date) = version.wholeMatch(of: uri)?.output,
            date == nil || date.map(String.init) == summary.version
        else { return false }
        // An unpublished edition need not have a concept for its module.
        if date != nil, version.contains("/xsct/") { return true }
        let international = "900000000000207008"
        return try edition == international || entry(String(edition)) != nil
    }

    /// All that the operations need to know about some codes: these, their children and their
    /// ancestors, and everything below `roots`.
    func excerpt(around codes: [String], below roots: [String], version: String? = nil) throws
        -> CodeSystem
    {
        // A product is not a kind of its ingredient.
        let isHierarchy = system != .rxNorm
        var entries = try (codes + roots).flatMap(ancestors)
        for code in codes where isHierarchy { entries += try children(of: code) }
        for root in roots where isHierarchy {
            guard let below = try descendants(of: root, atMost: Self.descendantsMax) else {
                throw NodeError.terminology(
                    .tooCostly, "\(root) has more than \(Self.descendantsMax) descendants")
            }
            entries += try below.compactMap(entry)
        }
        let full = JSONObject.coding(system.rawValue, "\(SNOMED.fullySpecifiedName)")
        var seen = Set<String>()
        let concepts = entries.filter { seen.insert($0.code).inserted }.map { entry in
            let links = entry.parents.map {
                JSONObject(["code": isHierarchy ? "parent" : "ingredient", "valueCode": $0])
            }
            return JSONObject([
                "code": entry.code, "display": entry.display,
                "designation": entry.names.dropFirst().map { JSONObject(["value": $0]) }
                    + entry.fullNames.map { JSONObject(["use": full, "value": $0]) },
                "property": links + [
                    JSONObject(["code": "inactive", "valueBoolean": !entry.isActive])
                ],
            ])
        }
        let resource = JSONObject([
            "url": system.rawValue, "version": version ?? summary.version, "name": system.title,
            "content": "complete", "concept": concepts,
        ])
        return CodeSystem(try resource.parsed())
    }
}

extension Canonical {
    /// The ValueSet that a URL of SNOMED CT or LOINC stands for.
    func implicitValueSet(_ terms: TermStore?) throws -> JSONView? {
        guard let rule = try snomedRule ?? loincRule(terms?.index(.loinc)) else { return nil }
        return try JSONObject([
            "resourceType": "ValueSet", "url": url, "version": version, "status": "active",
            "compose": JSONObject(["include": [rule]]),
        ]).parsed()
    }

    /// For all of LOINC, or an answer list.
    private func loincRule(_ index: TermIndex?) throws -> JSONObject? {
        let system = TermSystem.loinc.rawValue
        if url == system + "/vs" { return JSONObject(["system": system, "version": version]) }
        guard url.hasPrefix(system + "/vs/"), let index, try index.isVersion(version),
            let list = try index.entry(String(url.trimmingPrefix(system + "/vs/"))),
            !list.answers.isEmpty
        else { return nil }
        let concepts = list.answers.map { JSONObject(["code": $0.code, "display": $0.display]) }
        return JSONObject(["system": system, "concept": concepts])
    }

    /// For `?fhir_vs` or `?fhir_vs=isa/CODE`.
    private var snomedRule: JSONObject? {
        let form = #/(http://snomed\.info/x?sct(/[^?]+)?)\?fhir_vs(?:=isa/([0-9]+))?/#
        guard let (_, base, edition, root) = url.wholeMatch(of: form)?.output else { return nil }
        return JSONObject([
            "system": TermSystem.snomed.rawValue,
            "version": edition == nil ? version : String(base),
            "filter": root.map {
                [JSONObject(["property": "concept", "op": "is-a", "value": String($0)])]
            },
        ])
    }
}

import CairnKit

extension TerminologyRequest {
    /// `ConceptMap/$translate`, by the map that is named, or else by all that fit.
    func translate() async throws -> JSONObject {
        try allow(
            [
                "url", "conceptMap", "conceptMapVersion", "code", "system", "version", "source",
                "coding", "codeableConcept", "target", "targetsystem", "reverse",
            ], repeated: ["dependency"])
        var translation = try Translation(input)
        let wanted = try canonical("url", version: "conceptMapVersion")
        if let map = try await target("ConceptMap", inline: "conceptMap", wanted) {
            try translation.apply(map)
        } else {
            guard translation.codings.allSatisfy({ $0.system != nil }) else {
                throw NodeError.missing("system where no concept map is named")
            }
            try await library.forEach("ConceptMap") { map in
                if translation.fits(map) { try translation.apply(map) }
            }
        }
        while let other = translation.nextOtherMap() {
            if let map = try await library.find("ConceptMap", Canonical(other)) {
                try translation.apply(map)
            } else {
                translation.remarks.insert("ConceptMap \(other) for unmapped codes is not stored")
            }
        }
        return translation.result
    }
}

/// Collects what concept maps say of some codes.
struct Translation {
    /// Matches of one response; a code has a few in real maps.
    private static let matchesMax = 10_000
    /// What each equivalence becomes when a mapping is read backwards, where it changes.
    private static let inverses = [
        "wider": "narrower", "narrower": "wider", "subsumes": "specializes",
        "specializes": "subsumes",
    ]

    let codings: [Coding]
    var remarks: Set<String> = []
    private let isReverse: Bool
    private let valueSets: (source: String?, target: String?)
    private let targetSystem: String?
    /// The codings that the caller gave for other elements, by element.
    private var dependencies: [String: [JSONView]] = [:]
    private var matches: [JSONObject?] = []
    private var isTranslated = false
    private var otherMaps: [String] = []
    private var applied: Set<String> = []

    init(_ input: OperationInput) throws {
        codings = try Coding.all(in: input, version: "version")
        isReverse = try input.flag("reverse") ?? false
        valueSets = (try input.text("source"), try input.text("target"))
        targetSystem = try input.text("targetsystem")
        for dependency in try input.structures("dependency") {
            func part(_ name: String) -> JSONView? {
                dependency.items("part").first { $0["name"]?.string == name }?.choiceValue?.value
            }
            guard let element = part("element")?.string, let concept = part("concept") else {
                throw OperationInput.malformed("dependency", expected: "an element and a concept")
            }
            dependencies[element, default: []] += concept.items("coding")
        }
    }

    var result: JSONObject {
        let texts = (isTranslated ? [] : ["no mapping was found for the code"]) + remarks.sorted()
        return JSONObject.parameters(
            [
                JSONObject.parameter("result", "valueBoolean", isTranslated),
                JSONObject.parameter("message", "valueString", texts.joined(separator: "; ")),
            ] + matches)
    }

    /// Whether a map is between the value sets that were asked for. Clients differ on which is
    /// which in reverse, so either order fits then.
    func fits(_ map: JSONView) -> Bool {
        func has(_ end: String, _ wanted: String?) -> Bool {
            let own = (map[end + "Uri"] ?? map[end + "Canonical"])?.string ?? ""
            return wanted.map { Canonical($0).url == Canonical(own).url } ?? true
        }
        return has("source", valueSets.source) && has("target", valueSets.target)
            || isReverse && has("target", valueSets.source) && has("source", valueSets.target)
    }

    /// A map to which unmapped codes were referred, each once.
    mutating func nextOtherMap() -> String? {
        while let url = otherMaps.popLast() {
            if applied.insert(url).inserted { return url }
        }
        return nil
    }

    mutating func apply(_ map: JSONView) throws {
        let canonical = Canonical(of: map)
        applied.formUnion([canonical.url, canonical.description])
        let (from, to) = isReverse ? ("target", "source") : ("source", "target")
        for group in map.items("group") {
            guard targetSystem == nil || targetSystem == group[to]?.string else { continue }
            for coding in codings {
                guard Self.agree(coding.system, group[from]),
                    Self.agree(coding.version, group[from + "Version"])
                else { continue }
                apply(group, to: coding.code, end: to, map: canonical.url)
                guard matches.count <= Translation.matchesMax else {
                    throw NodeError.terminology(
                        .tooCostly, "the code has more than \(Translation.matchesMax) mappings")
                }
            }
        }
    }

    private static func agree(_ text: String?, _ element: JSONView?) -> Bool {
        text == nil || element == nil || text == element?.string
    }

    private mutating func apply(_ group: JSONView, to code: String, end: String, map: String) {
        func coding(_ code: String?, _ display: JSONView?) -> JSONObject? {
            code.map {
                JSONObject([
                    "system": group[end], "version": group[end + "Version"], "code": $0,
                    "display": display,
                ])
            }
        }
        var isMapped = false
        for element in group.items("element") {
            for target in element.items("target") {
                let (from, to) = isReverse ? (target, element) : (element, target)
                guard from["code"]?.string == code, applies(target) else { continue }
                isMapped = true
                let stated = target["equivalence"]?.string ?? "relatedto"
                add(
                    isReverse ? Translation.inverses[stated] ?? stated : stated,
                    coding(to["code"]?.string, to["display"]),
                    products: target.items(isReverse ? "dependsOn" : "product"), map: map)
            }
        }
        guard !isMapped, !isReverse, let unmapped = group["unmapped"] else { return }
        switch unmapped["mode"]?.string {
        case "provided": add("equal", coding(code, nil), map: map)
        case "fixed":
            add("inexact", coding(unmapped["code"]?.string, unmapped["display"]), map: map)
        default: otherMaps += unmapped.items("url").compactMap(\.string)
        }
    }

    /// Whether no dependency of the caller's contradicts a mapping.
    private mutating func applies(_ target: JSONView) -> Bool {
        for condition in isReverse ? [] : target.items("dependsOn") {
            let property = condition["property"]?.string ?? ""
            guard let given = dependencies[property] else {
                remarks.insert("a mapping depends on \(property), which was not given")
                continue
            }
            let holds = given.contains {
                $0["code"]?.string == condition["value"]?.string
                    && Self.agree($0["system"]?.string, condition["system"])
            }
            if !holds { return false }
        }
        return true
    }

    private mutating func add(
        _ equivalence: String, _ concept: JSONObject?, products: [JSONView] = [], map: String
    ) {
        if concept != nil, !["unmatched", "disjoint"].contains(equivalence) { isTranslated = true }
        var parts = [
            JSONObject.parameter("equivalence", "valueCode", equivalence),
            JSONObject.parameter("concept", "valueCoding", concept),
        ]
        for product in products {
            let coding = JSONObject([
                "system": product["system"], "code": product["value"],
                "display": product["display"],
            ])
            let inner = [
                JSONObject.parameter("element", "valueUri", product["property"]),
                JSONObject.parameter("concept", "valueCoding", coding),
            ]
            parts.append(JSONObject.parameter("product", parts: inner))
        }
        parts.append(JSONObject.parameter("source", "valueUri", map))
        matches.append(JSONObject.parameter("match", parts: parts))
    }
}

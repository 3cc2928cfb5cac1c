package import CairnKit

/// A coding, normalised for comparison.
package struct ServiceCode: Sendable, Hashable {
    /// In lower case, without scheme; empty if there is none.
    let system: String
    /// In capitals.
    package let code: String

    /// Of several codings, the one whose system comes first here identifies the service.
    private static let preferred = ["snomed", "cpt", "hcpcs", "rxnorm", "loinc", "cvx", "ndc"]
    private static let drugSystems = ["rxnorm", "/ndc", "/atc", "gtin", "/pzn", "dmd.nhs"]

    init(system: String?, code: String) {
        self.system = Self.normalised(system: system ?? "")
        let code = code.uppercased()
        self.code =
            Self.isPlain(code)
            ? code : code.split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }

    private static func normalised(system: String) -> String {
        let text = system.lowercased()
        let address =
            isPlain(text)
            ? text.utf8.split(separator: UInt8(ascii: "/")).map(Substring.init)
            : text.split(separator: "/")
        return address.drop { $0 == "http:" || $0 == "https:" }.joined(separator: "/")
    }

    /// Whether it is ASCII without spaces, whose bytes are far quicker to read than characters.
    private static func isPlain(_ text: String) -> Bool {
        text.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
    }

    /// Reads a plan's `code` or `system|code`.
    init(_ token: String) {
        let parts = token.split(separator: "|", maxSplits: 1).map(String.init)
        self.init(system: parts.count == 2 ? parts[0] : nil, code: parts.last ?? "")
    }

    /// The codings of a CodeableConcept in an order that does not depend on the sender's, or else
    /// its text.
    static func all(in concept: JSONView?) -> [ServiceCode] {
        let codes = (concept?.items("coding") ?? []).compactMap { coding in
            coding["code"]?.string.map { ServiceCode(system: coding["system"]?.string, code: $0) }
        }
        guard codes.isEmpty else { return codes.sorted { ($0.rank, $0.code) < ($1.rank, $1.code) } }
        return words(of: concept).map { [ServiceCode(system: nil, code: $0)] } ?? []
    }

    /// The text or display of a CodeableConcept.
    package static func words(of concept: JSONView?) -> String? {
        concept?["text"]?.string
            ?? concept?.items("coding").lazy.compactMap { $0["display"]?.string }.first
    }

    private var rank: Int { Self.preferred.firstIndex { system.contains($0) } ?? .max }

    var isDrug: Bool { Self.drugSystems.contains { system.contains($0) } }

    /// A missing system matches any.
    func matches(_ other: ServiceCode) -> Bool {
        code == other.code && (system.isEmpty || other.system.isEmpty || system == other.system)
    }
}

extension [ServiceCode] {
    func matches(_ other: ServiceCode) -> Bool { contains { $0.matches(other) } }
}

/// Where on the body a line's service was done, and whether it is marked as a repeat.
struct ServiceMarks: Sendable {
    /// A side, else the codes of the site; empty if the line names neither.
    let site: String
    let isRepeat: Bool

    /// HCPCS and CPT modifiers, SNOMED CT qualifiers, and words.
    private static let left: Set = ["LT", "L", "7771000", "LEFT"]
    private static let right: Set = ["RT", "R", "24028007", "RIGHT"]
    private static let both: Set = ["50", "51440002", "BILATERAL"]
    private static let repeats: Set = [
        "76", "77", "91", "59", "XE", "XP", "XS", "XU", "27582007", "REPEAT", "REPEATED",
    ]

    init(_ item: JSONView, isDental: Bool) {
        let modifiers = item.items("modifier")
        let sites = item.items("bodySite") + item.items("subSite")
        let marks = Self.terms(modifiers)
        isRepeat = !marks.isDisjoint(with: Self.repeats)
        let siteCodes = sites.compactMap { ServiceCode.all(in: $0).first?.code }.sorted()
        // Many teeth share a side, so their numbers count.
        let terms = isDental ? [] : marks.union(Self.terms(sites))
        let isBoth = !terms.isDisjoint(with: Self.both)
        switch (
            isBoth || !terms.isDisjoint(with: Self.left),
            isBoth || !terms.isDisjoint(with: Self.right)
        ) {
        case (true, true): site = "both"
        case (true, false): site = "left"
        case (false, true): site = "right"
        case (false, false): site = siteCodes.joined(separator: "+")
        }
    }

    /// The codes of these concepts, and the longer words of their texts.
    private static func terms(_ concepts: [JSONView]) -> Set<String> {
        var terms: Set<String> = []
        for concept in concepts {
            for coding in ServiceCode.all(in: concept) { terms.insert(coding.code) }
            let text: String = ServiceCode.words(of: concept) ?? ""
            let words: [Substring] = text.uppercased().split(whereSeparator: { !$0.isLetter })
            for word in words where word.count > 3 { terms.insert(String(word)) }
        }
        return terms
    }
}

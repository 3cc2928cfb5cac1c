/// One matching key of a query (PS3.4 section C.2.2.2).
package struct AttributeMatch: Sendable {
    package let tag: DICOMTag
    package let type: ValueRepresentation
    /// Any of them may match. Backslashes separate them, and in UIDs and codes also commas.
    package let alternatives: [String]
    /// Of a sequence: the keys that one of its items must match.
    package private(set) var inner: [AttributeMatch] = []
    /// Of a time: the date with which it forms one period.
    package private(set) var date: DICOMTag?
    /// Whether an entity without a value matches.
    package var matchesEmpty: Bool
    private var ranges: [TimeRange] = []
    private let isFuzzy: Bool

    private static let numbers: Set<ValueRepresentation> = [
        .is, .ds, .us, .ul, .uv, .ss, .sl, .sv, .fl, .fd,
    ]
    /// The date of each time: of study, series, acquisition, content, and the two kinds of step.
    private static let dates: [DICOMTag: DICOMTag] = [
        .studyTime: .studyDate, 0x0008_0031: 0x0008_0021, 0x0008_0032: 0x0008_0022,
        0x0008_0033: 0x0008_0023, 0x0040_0003: 0x0040_0002, 0x0040_0245: 0x0040_0244,
    ]

    /// The longest pattern: more than any name or description has.
    private static let patternBytesMax = 256

    /// - Parameter isFuzzy: whether each word of a name may begin any word of the stored name.
    /// - Throws: `DICOMError` for a malformed date, time or number, or an overlong pattern.
    package init(_ tag: DICOMTag, _ type: ValueRepresentation, _ value: String, isFuzzy: Bool)
        throws
    {
        self.tag = tag
        self.type = type
        self.isFuzzy = isFuzzy && type == .pn
        let isList = type == .ui || type == .cs
        matchesEmpty = value == #""""#
        alternatives =
            matchesEmpty
            ? []
            : value.split { isList && $0 == "," || !type.isSingleText && $0 == "\\" }.map(
                String.init)
        guard alternatives.allSatisfy({ $0.utf8.count <= Self.patternBytesMax }) else {
            throw DICOMError("the value for \(tag.text) exceeds \(Self.patternBytesMax) bytes")
        }
        guard !isUniversal else { return }
        guard type != .sq,
            !Self.numbers.contains(type) || alternatives.allSatisfy({ Double($0) != nil })
        else {
            throw DICOMError("the value for \(tag.text) does not fit its type \(type.code)")
        }
        let forms: [ValueRepresentation: String] = [
            .da: "YYYYMMDD", .tm: "HHMMSS", .dt: "YYYYMMDDHHMMSS",
        ]
        guard let form = forms[type] else { return }
        ranges = alternatives.compactMap { TimeRange($0, type) }
        guard ranges.count == alternatives.count else {
            throw DICOMError(
                "the value for \(tag.text) must be \(form), or a range \(form)-\(form)")
        }
    }

    /// The keys of an identifier that do not match everything.
    ///
    /// - Parameter joinsTimes: see `joining`.
    package static func all(in keys: TextDataSet, joinsTimes: Bool) throws -> [AttributeMatch] {
        let all = try keys.attributes.filter { !$1.isUniversal && $0 != .characterSet }.map {
            tag, key in
            guard key.items.count < 2 else {
                throw DICOMError("the key \(tag.text) may have only one item")
            }
            var match = try AttributeMatch(tag, key.type, key.text, isFuzzy: false)
            match.inner = try key.items.flatMap { try Self.all(in: $0, joinsTimes: joinsTimes) }
            return match
        }
        return try joining(all.filter { !$0.isUniversal }, always: joinsTimes)
    }

    /// Makes one period of each range of times and its range of dates.
    ///
    /// - Parameter always: otherwise only of times that cross midnight.
    /// - Throws: `DICOMError` for a range that still ends before it begins.
    package static func joining(_ keys: [AttributeMatch], always: Bool) throws -> [AttributeMatch] {
        try keys.map { key in
            var key = key
            if let days = keys.first(where: { $0.tag == dates[key.tag] }), days.ranges.count == 1,
                key.ranges.count == 1, key.alternatives[0].contains("-"),
                always || key.ranges[0].isReversed,
                let period = TimeRange(days: days.ranges[0], times: key.ranges[0])
            {
                key.date = days.tag
                key.ranges = [period]
            }
            guard key.ranges.contains(where: \.isReversed) else { return key }
            throw DICOMError("the range for \(key.tag.text) ends before it begins")
        }
    }

    /// Whether everything matches, even without the attribute.
    package var isUniversal: Bool {
        inner.isEmpty && !matchesEmpty
            && alternatives.allSatisfy {
                $0.allSatisfy { $0 == "*" || type == .pn && "^=".contains($0) }
            }
    }

    /// Whether a value has to equal one of the alternatives.
    package var isExact: Bool {
        ![.pn, .da, .tm, .dt, .sq].contains(type) && !matchesEmpty
            && !alternatives.contains { $0.contains("*") || $0.contains("?") }
    }

    /// Whether an entity matches.
    package func matches(in set: TextDataSet) -> Bool {
        guard inner.isEmpty else { return set[items: tag].contains(where: inner.match) }
        let day = date.flatMap { set[$0] }?.filter(\.isNumber) ?? ""
        return matches((set.attributes[tag]?.values ?? []).map { day + $0 })
    }

    /// Whether one of an attribute's values matches.
    package func matches(_ values: [String]) -> Bool {
        isUniversal || matchesEmpty && values.allSatisfy(\.isEmpty)
            || values.contains { value in alternatives.contains { matches(value, $0) } }
    }

    private func matches(_ value: String, _ pattern: String) -> Bool {
        switch type {
        case .da, .tm, .dt: return ranges.contains { $0.contains(value) }
        case .fl: return Float(value) == Float(pattern)
        case _ where Self.numbers.contains(type): return Double(value) == Double(pattern)
        case .pn where isFuzzy:
            let words = Self.words(value)
            return Self.words(pattern).allSatisfy { sought in
                words.contains { Self.glob(Array($0), Array(sought + "*")) }
            }
        case .pn:
            let groups = Self.groups(value)
            let sought = Self.groups(pattern)
            guard sought.count > 1 else {
                return groups.contains { Self.name($0, fits: sought[0]) }
            }
            return zip(groups + [[], []], sought).allSatisfy {
                $1.isEmpty || Self.name($0, fits: $1)
            }
        default: return Self.glob(Array(value), Array(pattern))
        }
    }

    private static func words(_ name: String) -> [Substring] {
        name.lowercased().split { "^ ,=".contains($0) }
    }

    /// Names compare without case and without empty components at the end.
    private static func groups(_ name: String) -> [[Character]] {
        name.lowercased().split(separator: "=", omittingEmptySubsequences: false)
            .map { Array($0.reversed().drop { "^ ".contains($0) }.reversed()) }
    }

    /// A wildcard also matches those of the five components that a name leaves out.
    private static func name(_ group: [Character], fits pattern: [Character]) -> Bool {
        (0...min(4, pattern.count { $0 == "^" })).contains {
            ($0 == 0 || pattern.last == "*") && glob(group + repeatElement("^", count: $0), pattern)
        }
    }

    /// Whether a text matches a pattern in which `any` stands for any text, and `one` for one
    /// character. It returns to the last `any` only, so its time is at most the product of the
    /// lengths.
    package static func glob(
        _ text: [Character], _ pattern: [Character], any: Character = "*", one: Character = "?"
    ) -> Bool {
        var at = 0
        var next = 0
        var star: (pattern: Int, text: Int)?
        while at < text.count {
            if next < pattern.count, pattern[next] == any {
                star = (next, at)
                next = next + 1
            } else if next < pattern.count, pattern[next] == one || pattern[next] == text[at] {
                at = at + 1
                next = next + 1
            } else if let last = star {
                star = (last.pattern, last.text + 1)
                at = last.text + 1
                next = last.pattern + 1
            } else {
                return false
            }
        }
        return pattern[next...].allSatisfy { $0 == any }
    }
}

extension [AttributeMatch] {
    /// Whether an entity matches all keys.
    package func match(_ set: TextDataSet) -> Bool { allSatisfy { $0.matches(in: set) } }

    /// An entity with only those items of its sequences that match (PS3.4 section C.2.2.2.6).
    package func narrowing(_ set: TextDataSet) -> TextDataSet {
        filter { !$0.inner.isEmpty }.reduce(into: set) { set, key in
            set[items: key.tag] = set[items: key.tag].filter(key.inner.match).map(
                key.inner.narrowing)
        }
    }
}

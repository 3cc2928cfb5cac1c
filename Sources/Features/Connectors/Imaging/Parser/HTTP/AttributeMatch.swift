/// One matching key of a QIDO-RS query (PS3.4 section C.2.2.2).
package struct AttributeMatch: Sendable {
    package let tag: DICOMTag
    package let type: ValueRepresentation
    /// Any of them may match. Several are a list of UIDs or codes, separated by commas.
    package let alternatives: [String]
    private let isFuzzy: Bool

    /// The longest pattern: more than any name or description has.
    private static let patternBytesMax = 256

    /// - Parameter isFuzzy: whether each word of a name may begin any word of the stored name.
    /// - Throws: `DICOMError` for a malformed date or time, or an overlong pattern.
    package init(_ tag: DICOMTag, _ type: ValueRepresentation, _ value: String, isFuzzy: Bool)
        throws
    {
        (self.tag, self.type, self.isFuzzy) = (tag, type, isFuzzy && type == .pn)
        let isList = type == .ui || type == .cs
        alternatives = value.split { isList && ($0 == "," || $0 == "\\") }.map(String.init)
        guard alternatives.allSatisfy({ $0.utf8.count <= Self.patternBytesMax }) else {
            throw DICOMError("the value for \(tag.text) exceeds \(Self.patternBytesMax) bytes")
        }
        guard type == .da || type == .tm, !isUniversal else { return }
        let ends = value.split(separator: "-", omittingEmptySubsequences: false)
        let isValid = ends.allSatisfy { end in
            end.utf8.allSatisfy { (0x30...0x39).contains($0) || $0 == 0x2e && type == .tm }
                && (type == .tm || [0, 8].contains(end.count))
        }
        guard isValid, ends.count <= 2 else {
            let form = type == .da ? "YYYYMMDD" : "HHMMSS"
            throw DICOMError(
                "the value for \(tag.text) must be \(form), or a range \(form)-\(form)")
        }
    }

    /// Whether everything matches, even without the attribute.
    package var isUniversal: Bool { alternatives.allSatisfy { $0.allSatisfy { $0 == "*" } } }

    /// Whether a value has to equal one of the alternatives.
    package var isExact: Bool {
        ![.pn, .da, .tm, .dt].contains(type)
            && !alternatives.contains { $0.contains("*") || $0.contains("?") }
    }

    /// Whether one of an attribute's values matches.
    package func matches(_ values: [String]) -> Bool {
        isUniversal || values.contains { value in alternatives.contains { matches(value, $0) } }
    }

    private func matches(_ value: String, _ pattern: String) -> Bool {
        switch type {
        case .da, .tm, .dt:
            let ends = pattern.split(separator: "-", omittingEmptySubsequences: false)
            let (low, high) = (ends[0], ends[ends.count - 1])
            // A shorter time stands for its start, and an upper bound for all that begins with it.
            let stored = value.filter { $0 != ":" && ($0 != "." || type != .da) } + "000000"
            return stored[...] >= low && stored.prefix(high.count) <= high
        case .is, .ds, .us, .ul: return Double(value) != nil && Double(value) == Double(pattern)
        case .pn where isFuzzy:
            let words = Self.words(value)
            return Self.words(pattern).allSatisfy { sought in
                words.contains { Self.glob(Array($0), Array(sought + "*")) }
            }
        case .pn: return Self.glob(Self.name(value), Self.name(pattern))
        default: return Self.glob(Array(value), Array(pattern))
        }
    }

    private static func words(_ name: String) -> [Substring] {
        name.lowercased().split { "^ ,=".contains($0) }
    }

    /// Names compare without case and without empty components at the end.
    private static func name(_ text: String) -> [Character] {
        Array(text.lowercased().reversed().drop { $0 == "^" }.reversed())
    }

    /// Whether a text matches a pattern in which `any` stands for any text, and `one` for one
    /// character. It returns to the last `any` only, so its time is at most the product of the
    /// lengths.
    package static func glob(
        _ text: [Character], _ pattern: [Character], any: Character = "*", one: Character = "?"
    ) -> Bool {
        var (at, next) = (0, 0)
        var star: (pattern: Int, text: Int)?
        while at < text.count {
            if next < pattern.count, pattern[next] == any {
                (star, next) = ((next, at), next + 1)
            } else if next < pattern.count, pattern[next] == one || pattern[next] == text[at] {
                (at, next) = (at + 1, next + 1)
            } else if let last = star {
                (star, at, next) = ((last.pattern, last.text + 1), last.text + 1, last.pattern + 1)
            } else {
                return false
            }
        }
        return pattern[next...].allSatisfy { $0 == any }
    }
}

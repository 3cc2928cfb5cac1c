import CivilTime
package import LedgerCore

/// A search condition. It matches if any alternative does, so never if it has none.
package enum IndexClause: Sendable, Hashable {
    /// Negated: no entry of the resource matches any alternative.
    case token(parameter: String, anyOf: [TokenMatch], negated: Bool = false)
    /// Some token of the resource matches none of these.
    case otherToken(parameter: String, than: [TokenMatch])
    case string(parameter: String, anyOf: [StringMatch])
    case date(parameter: String, anyOf: [DateMatch])
    case reference(parameter: String, anyOf: [ReferenceMatch])
    /// Whether the resource has no entry at all of the parameter.
    case missing(parameter: String, Bool)
    case fhirId(anyOf: [String])
    case record(anyOf: [Identifier])
    case subject(anyOf: [Identifier])
    case lastUpdated(anyOf: [DateMatch])
    /// A word of a `SearchValue.text` starts with the text, ignoring case and diacritics.
    case text(parameter: String, anyOf: [String])
    /// The entries of one `SearchValue.group` match the clause.
    indirect case group(parameter: String, IndexClause)
    /// A resource that this one refers to is embedded or in the scope, and matches the clause.
    indirect case chain(IndexLink, IndexClause)
    /// A resource that refers to this one is in the scope and matches the clause.
    indirect case reverseChain(IndexLink, IndexClause)
    indirect case not(IndexClause)
    case any([IndexClause])
    case all([IndexClause])

    /// `any`, without a list around a single clause.
    package static func anyOf(_ clauses: [IndexClause]) -> IndexClause {
        clauses.count == 1 ? clauses[0] : .any(clauses)
    }

    /// `all`, without a list around a single clause.
    package static func allOf(_ clauses: [IndexClause]) -> IndexClause {
        clauses.count == 1 ? clauses[0] : .all(clauses)
    }

    /// How many values it compares with.
    var values: Int {
        switch self {
        case .token(_, let matches, _), .otherToken(_, let matches): matches.count
        case .string(_, let matches): matches.count
        case .date(_, let matches), .lastUpdated(let matches): matches.count
        case .reference(_, let matches): matches.count
        case .fhirId(let texts), .text(_, let texts): texts.count
        case .record(let ids), .subject(let ids): ids.count
        case .missing: 1
        case .group(_, let inner), .chain(_, let inner), .reverseChain(_, let inner),
            .not(let inner):
            inner.values
        case .any(let clauses), .all(let clauses): clauses.reduce(0) { $0 + $1.values }
        }
    }

    /// Whether it depends on other resources.
    package var followsReferences: Bool {
        switch self {
        case .chain, .reverseChain: true
        case .not(let inner): inner.followsReferences
        case .any(let clauses), .all(let clauses): clauses.contains(where: \.followsReferences)
        default: false
        }
    }
}

/// One step of a chain.
package struct IndexLink: Sendable, Hashable {
    /// The token by which canonical references name a resource.
    package static let urlParameter = "url"

    /// The reference parameter of the referring resource.
    package let parameter: String
    /// The resource type at the far end.
    package let type: String
    /// Whether references may be canonical URLs.
    package let hasCanonicals: Bool

    package init(parameter: String, type: String, hasCanonicals: Bool = false) {
        self.parameter = parameter
        self.type = type
        self.hasCanonicals = hasCanonicals
    }
}

package enum TokenMatch: Sendable, Hashable {
    case exact(system: String, code: String)
    /// Whatever the system, also none.
    case anySystem(code: String)
    case noSystem(code: String)
    /// Whatever the code.
    case system(String)
    /// Codes with this prefix, in any system.
    case prefix(String)
}

package enum StringMatch: Sendable, Hashable {
    /// Without case and diacritics.
    case prefix(String)
    /// Byte by byte.
    case exact(String)
    /// Without case and diacritics. Looks at every value of the parameter.
    case contains(String)
    /// The same, but only where a word begins.
    case word(String)
    /// The whole value, without case and diacritics, as are the following.
    case equal(String)
    case suffix(String)
    /// In the order of Unicode's code points.
    case before(String)
    case after(String)

    /// Whether a value matches.
    package func matches(_ value: String) -> Bool {
        let text = CompiledClause.Text(self)
        return Array(value.utf8).withUnsafeBytes { text.matches($0) }
    }
}

/// A comparison with the range that the search value covers (FHIR R4 search, section 3.1.1.4.5).
package struct DateMatch: Sendable, Hashable {
    package enum Comparison: Sendable, Hashable {
        case equal, notEqual, greater, less, greaterOrEqual, lessOrEqual
        case startsAfter, endsBefore
        /// The ranges touch; the caller widens its own.
        case approximately
    }

    package var comparison: Comparison
    package var lowMs: Int64
    package var highMs: Int64
    /// Whether values are compared in their own local time instead of UTC.
    package var isWallClock: Bool

    package init(_ comparison: Comparison, lowMs: Int64, highMs: Int64, isWallClock: Bool = false) {
        self.isWallClock = isWallClock
        self.comparison = comparison
        self.lowMs = lowMs
        self.highMs = highMs
    }

    /// Whether a value that covers `low` to `high` matches.
    package func matches(low: Int64, high: Int64, offsets: UTCOffsets = UTCOffsets()) -> Bool {
        // An open end has no offset.
        let low = isWallClock ? low &+ Duration.minutes(offsets.low).signedMs : low
        let high = isWallClock ? high &+ Duration.minutes(offsets.high).signedMs : high
        return switch comparison {
        case .equal: low >= lowMs && high <= highMs
        case .notEqual: low < lowMs || high > highMs
        case .greater: high > highMs
        case .less: low < lowMs
        case .greaterOrEqual: high > highMs || low >= lowMs
        case .lessOrEqual: low < lowMs || high <= highMs
        case .startsAfter: low > highMs
        case .endsBefore: high < lowMs
        case .approximately: low <= highMs && high >= lowMs
        }
    }
}

package struct ReferenceMatch: Sendable, Hashable {
    /// `nil` matches any type, also none.
    package var type: String?
    package var id: String
    /// Whether `id` need only begin the target.
    package var isPrefix = false

    package init(type: String?, id: String) {
        self.type = type
        self.id = id
    }
}

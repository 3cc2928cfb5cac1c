package import SearchIndex

/// One condition of a search.
package struct SearchCriterion: Sendable {
    /// Most comma-separated alternatives of one criterion.
    package static let termsMax = 256
    /// Longest text of `:contains`, which is compared at every offset of every value.
    package static let partBytesMax = 256
    /// Most references that a chain or `_has` follows.
    package static let chainDepthMax = 4

    /// The parameter, such as `birthdate`, `_id`; the first one of a chain.
    package let code: String
    /// What follows it in the name: a modifier other than a type, or the rest of a chain.
    package let modifier: String?
    package let clause: IndexClause
    /// The name and value as requested.
    var pair: (name: String, value: String)?

    /// The ids or exact codes that the criterion lists; `nil` for any other kind of criterion.
    package var codes: [String]? {
        if case .fhirId(let ids) = clause { return ids }
        guard modifier == nil, case .token(_, let tokens, _) = clause else { return nil }
        let codes = tokens.compactMap { token -> String? in
            switch token {
            case .exact(_, let code), .anySystem(let code), .noSystem(let code): code
            case .system, .prefix: nil
            }
        }
        return codes.count == tokens.count ? codes : nil
    }

    /// The decoded `name=value` with `%`, `&` and `+` escaped, for comparing criteria.
    var source: String { pair.map { $0.name + "=" + Self.escape($0.value) } ?? "" }

    /// Keeps `a=1&b=2` apart from an `a` of `1&b=2`, and a plus from a blank when it is read again.
    package static func escape(_ value: String) -> String {
        var escaped: [UInt8] = []
        for byte in value.utf8 {
            switch byte {
            case UInt8(ascii: "%"): escaped.append(contentsOf: "%25".utf8)
            case UInt8(ascii: "&"): escaped.append(contentsOf: "%26".utf8)
            case UInt8(ascii: "+"): escaped.append(contentsOf: "%2B".utf8)
            default: escaped.append(byte)
            }
        }
        return String(decoding: escaped, as: UTF8.self)
    }
}

/// A set of codes that must be expanded from stored terminology.
package enum CodeSet: Sendable, Hashable {
    /// `:in` and `:not-in`: a canonical URL, or `ValueSet/id`.
    case valueSet(String)
    /// `:below`: a code and those that it subsumes.
    case below(system: String, code: String)
    /// `:above`: a code and those that subsume it.
    case above(system: String, code: String)
}

extension IndexClause {
    /// Whether an unindexed resource matches the clause. Its id and time are the entries `_id` (a
    /// token) and `_lastUpdated`; it has no record and no subject.
    ///
    /// - Parameter follow: decides a `chain` or `reverseChain` to other resources.
    package func holds(
        for entries: [SearchEntry], follow: (IndexClause) -> Bool = { _ in false }
    ) -> Bool {
        func any(_ parameter: String, _ test: (SearchValue) -> Bool) -> Bool {
            entries.contains { $0.parameter == parameter && test($0.value) }
        }
        return switch self {
        case .token(let parameter, let matches, let negated):
            any(parameter) { value in matches.contains { $0.matches(value) } } != negated
        case .otherToken(let parameter, let matches):
            any(parameter) { value in
                guard case .token = value else { return false }
                return !matches.contains { $0.matches(value) }
            }
        case .string(let parameter, let matches):
            any(parameter) { value in
                guard case .string(let text) = value else { return false }
                return matches.contains { $0.matches(text) }
            }
        case .text(let parameter, let parts):
            any(parameter) { value in
                guard case .text(let text) = value else { return false }
                return parts.contains { StringMatch.word($0).matches(text) }
            }
        case .date(let parameter, let matches):
            any(parameter) { value in
                guard case .date(let low, let high, let offsets) = value else { return false }
                return matches.contains { $0.matches(low: low, high: high, offsets: offsets) }
            }
        case .reference(let parameter, let matches):
            any(parameter) { value in matches.contains { $0.matches(value) } }
        case .group(let parameter, let inner):
            any(parameter) {
                if case .group(let group) = $0 { inner.holds(for: group) } else { false }
            }
        case .missing(let parameter, let isMissing): any(parameter) { _ in true } != isMissing
        case .fhirId(let ids):
            any("_id") { value in ids.contains { value == .token(system: nil, code: $0) } }
        case .lastUpdated(let matches):
            IndexClause.date(parameter: "_lastUpdated", anyOf: matches).holds(for: entries)
        case .record, .subject: false
        case .chain(let link, let inner):
            follow(self)
                || any(link.embeddedName) { _ in true }
                    && link.embedded(inner).holds(for: entries, follow: follow)
        case .reverseChain: follow(self)
        case .not(let inner): !inner.holds(for: entries, follow: follow)
        case .any(let clauses): clauses.contains { $0.holds(for: entries, follow: follow) }
        case .all(let clauses): clauses.allSatisfy { $0.holds(for: entries, follow: follow) }
        }
    }
}

extension TokenMatch {
    fileprivate func matches(_ value: SearchValue) -> Bool {
        guard case .token(let system, let code) = value else { return false }
        // The index compares bytes, whereas `==` takes Ö and O with a diaeresis for the same.
        func isCode(_ wanted: String) -> Bool { code.utf8.elementsEqual(wanted.utf8) }
        return switch self {
        case .exact(let wantedSystem, let wanted): system == wantedSystem && isCode(wanted)
        case .anySystem(let wanted): isCode(wanted)
        case .noSystem(let wanted): system == nil && isCode(wanted)
        case .system(let wanted): system == wanted
        case .prefix(let start): code.utf8.starts(with: start.utf8)
        }
    }
}

extension ReferenceMatch {
    fileprivate func matches(_ value: SearchValue) -> Bool {
        guard case .reference(let foundType, let found) = value else { return false }
        return (type ?? foundType) == foundType
            && (isPrefix ? found.utf8.starts(with: id.utf8) : found == id)
    }
}

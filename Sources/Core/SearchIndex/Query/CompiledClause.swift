import Foundation
import LedgerCore
import SQLite

/// A clause with interned names and texts as bytes, for testing a candidate's packed entries.
///
/// An alternative with a name unknown to the index matches nothing and is dropped.
enum CompiledClause {
    /// Any entry of the parameter passes the test.
    case entry(parameter: Int64, Test)
    case fhirId(Set<String>)
    case record(Set<Identifier>)
    case subject(Set<Identifier>)
    case lastUpdated([DateMatch])
    case link(CompiledLink)
    indirect case not(CompiledClause)
    case any([CompiledClause])
    case all([CompiledClause])

    enum Test {
        case exists
        case token([Token])
        case otherToken([Token])
        case string([Text])
        case date([DateMatch])
        case reference([Target])
        case text([[UInt8]])
        case group(IndexClause)
    }

    /// `nil` stands for any.
    struct Token {
        let system: Int64?
        let code: [UInt8]?
        var isPrefix = false
    }

    struct Text {
        let match: StringMatch
        /// Folded, except for `.exact`.
        let bytes: [UInt8]
    }

    struct Target {
        let type: Int64?
        let id: [UInt8]
        let isPrefix: Bool
    }

    /// - Parameter type: of the resources that are tested.
    init(_ clause: IndexClause, type: Int64, _ names: IndexNames, _ db: Database) throws {
        func entry(_ code: String, _ test: Test) throws -> CompiledClause {
            guard !test.isEmpty, let number = try names.number(.parameter, code, db) else {
                return .any([])
            }
            return .entry(parameter: number, test)
        }
        func compile(_ clause: IndexClause) throws -> CompiledClause {
            try CompiledClause(clause, type: type, names, db)
        }
        func link(_ link: IndexLink, _ inner: IndexClause, isReverse: Bool) throws -> CompiledClause
        {
            try CompiledLink(link, from: type, inner, isReverse: isReverse, names, db)
                .map { .link($0) } ?? .any([])
        }
        switch clause {
        case .token(let code, let matches, let negated):
            let found = try entry(code, .token(matches.compactMap { try Token($0, names, db) }))
            self = negated ? found.negated : found
        case .otherToken(let code, let matches):
            self = try entry(code, .otherToken(matches.compactMap { try Token($0, names, db) }))
        case .string(let code, let matches): self = try entry(code, .string(matches.map(Text.init)))
        case .date(let code, let matches): self = try entry(code, .date(matches))
        case .reference(let code, let matches):
            self = try entry(code, .reference(matches.compactMap { try Target($0, names, db) }))
        case .text(let code, let texts):
            self = try entry(code, .text(texts.map { Array(IndexText.fold($0).utf8) }))
        case .group(let code, let inner): self = try entry(code, .group(inner))
        case .missing(let code, let isMissing):
            let found = try entry(code, .exists)
            self = isMissing ? found.negated : found
        case .fhirId(let ids): self = .fhirId(Set(ids))
        case .record(let records): self = .record(Set(records))
        case .subject(let subjects): self = .subject(Set(subjects))
        case .lastUpdated(let matches): self = .lastUpdated(matches)
        case .chain(let step, let inner):
            var parts = [try link(step, inner, isReverse: false)]
            if try names.number(.parameter, step.embeddedName, db) != nil {
                parts.append(try compile(step.embedded(inner)))
            }
            self = .anyOf(parts)
        case .reverseChain(let step, let inner): self = try link(step, inner, isReverse: true)
        case .not(let inner): self = try compile(inner).negated
        case .any(let clauses): self = .anyOf(try clauses.map(compile))
        case .all(let clauses):
            let parts = try clauses.map(compile).flatMap(\.conjuncts)
            self =
                parts.contains(where: \.isNever)
                ? .any([]) : parts.count == 1 ? parts[0] : .all(parts)
        }
    }

    private static func anyOf(_ clauses: [CompiledClause]) -> CompiledClause {
        let parts = clauses.filter { !$0.isNever }
        return parts.count == 1 ? parts[0] : .any(parts)
    }

    private var negated: CompiledClause { isNever ? .all([]) : .not(self) }

    /// The clauses that must all hold for it.
    var conjuncts: [CompiledClause] { if case .all(let parts) = self { parts } else { [self] } }

    /// Whether the clause is known to match nothing.
    var isNever: Bool {
        switch self {
        case .any(let parts): parts.isEmpty
        case .lastUpdated(let dates): dates.isEmpty
        case .fhirId(let ids): ids.isEmpty
        case .record(let ids), .subject(let ids): ids.isEmpty
        default: false
        }
    }

    var followsReferences: Bool {
        switch self {
        case .link: true
        case .not(let inner): inner.followsReferences
        case .any(let parts), .all(let parts): parts.contains(where: \.followsReferences)
        default: false
        }
    }
}

extension CompiledClause.Test {
    fileprivate var isEmpty: Bool {
        switch self {
        case .token(let tokens): tokens.isEmpty
        case .string(let texts): texts.isEmpty
        case .date(let dates): dates.isEmpty
        case .reference(let targets): targets.isEmpty
        case .text(let texts): texts.isEmpty
        case .exists, .group, .otherToken: false
        }
    }

    func passes(_ value: PackedView.Value) throws -> Bool {
        func equals(_ wanted: [UInt8], _ found: UnsafeRawBufferPointer, _ isPrefix: Bool) -> Bool {
            isPrefix
                ? found.starts(with: wanted)
                : found.count == wanted.count && found.elementsEqual(wanted)
        }
        return switch (self, value) {
        case (.exists, _): true
        case (.otherToken(let tokens), .token): try !Self.token(tokens).passes(value)
        case (.token(let tokens), .token(let system, let code)):
            tokens.contains { token in
                (token.system ?? system) == system
                    && token.code.map { equals($0, code, token.isPrefix) } ?? true
            }
        case (.string(let texts), .string(let value)): texts.contains { $0.matches(value) }
        case (.date(let dates), .date(let low, let high, let offsets)):
            dates.contains { $0.matches(low: low, high: high, offsets: offsets) }
        case (.reference(let targets), .reference(let type, let target)):
            targets.contains { ($0.type ?? type) == type && equals($0.id, target, $0.isPrefix) }
        case (.text(let parts), .text(let text)):
            parts.contains { IndexText.finds($0, in: text, atWord: true) }
        case (.group(let clause), .group(let bytes)):
            clause.holds(for: try PackedGroup.entries(bytes))
        default: false
        }
    }
}

extension CompiledClause.Token {
    init?(_ match: TokenMatch, _ names: IndexNames, _ db: Database) throws {
        switch match {
        case .exact(let system, let code):
            guard let number = try names.number(.system, system, db) else { return nil }
            self.init(system: number, code: Array(code.utf8))
        case .anySystem(let code): self.init(system: nil, code: Array(code.utf8))
        case .noSystem(let code): self.init(system: IndexNames.none, code: Array(code.utf8))
        case .system(let system):
            guard let number = try names.number(.system, system, db) else { return nil }
            self.init(system: number, code: nil)
        case .prefix(let start): self.init(system: nil, code: Array(start.utf8), isPrefix: true)
        }
    }
}

extension CompiledClause.Target {
    init?(_ match: ReferenceMatch, _ names: IndexNames, _ db: Database) throws {
        guard let type = match.type else {
            self.init(type: nil, id: Array(match.id.utf8), isPrefix: match.isPrefix)
            return
        }
        guard let number = try names.number(.type, type, db) else { return nil }
        self.init(type: number, id: Array(match.id.utf8), isPrefix: match.isPrefix)
    }
}

extension CompiledClause.Text {
    init(_ match: StringMatch) {
        self.match = match
        switch match {
        case .exact(let text): bytes = Array(text.utf8)
        case .prefix(let text), .contains(let text), .word(let text), .equal(let text),
            .suffix(let text), .before(let text), .after(let text):
            bytes = Array(IndexText.fold(text).utf8)
        }
    }

    func matches(_ value: UnsafeRawBufferPointer) -> Bool {
        if case .exact = match { return value.elementsEqual(bytes) }
        let folded = Array(IndexText.fold(String(decoding: value, as: UTF8.self)).utf8)
        return switch match {
        case .exact, .equal: folded == bytes
        case .prefix: folded.starts(with: bytes)
        case .suffix: folded.suffix(bytes.count).elementsEqual(bytes)
        case .before: folded.lexicographicallyPrecedes(bytes)
        case .after: bytes.lexicographicallyPrecedes(folded)
        case .contains: folded.withUnsafeBytes { IndexText.finds(bytes, in: $0, atWord: false) }
        case .word: folded.withUnsafeBytes { IndexText.finds(bytes, in: $0, atWord: true) }
        }
    }
}

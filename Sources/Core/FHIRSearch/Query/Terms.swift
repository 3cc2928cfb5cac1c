import FHIR
import SearchIndex

/// The comma-separated alternatives of one criterion, read as the values of each type of parameter.
struct Terms {
    /// The criterion's name, for errors.
    let name: String
    /// Still escaped.
    let escaped: [[UInt8]]

    init(_ value: String, name: String) throws(SearchError) {
        try self.init(EscapedText.split(value, at: ","), name: name)
    }

    init(_ escaped: [[UInt8]], name: String) throws(SearchError) {
        self.name = name
        self.escaped = escaped
        guard escaped.count <= SearchCriterion.termsMax else {
            throw SearchError(.tooMany, name, "more than \(SearchCriterion.termsMax) alternatives")
        }
        guard !escaped.contains([]) else { throw malformed("empty value in a list") }
    }

    func malformed(_ text: String) -> SearchError { SearchError(.malformedValue, name, text) }

    var unsupportedModifier: SearchError {
        SearchError(.unsupportedModifier, name, "the modifier is not supported")
    }

    var texts: [String] { escaped.map(EscapedText.unescape) }

    /// The fields of each alternative, between bars.
    var fields: [[String]] {
        escaped.map { EscapedText.split($0, at: "|").map(EscapedText.unescape) }
    }

    /// Texts that are looked for anywhere in a value.
    func parts() throws(SearchError) -> [String] {
        guard escaped.allSatisfy({ $0.count <= SearchCriterion.partBytesMax }) else {
            throw SearchError(
                .tooMany, name, "more than \(SearchCriterion.partBytesMax) bytes of text")
        }
        return texts
    }

    func ids() throws(SearchError) -> [String] {
        guard texts.allSatisfy(ReferenceTarget.isID) else { throw malformed("not a logical id") }
        return texts
    }

    func tokens() throws(SearchError) -> [TokenMatch] {
        try fields.map { parts throws(SearchError) in
            guard parts.count <= 2 else { throw malformed("more than one |") }
            guard parts.count == 2 else { return .anySystem(code: parts[0]) }
            switch (parts[0], parts[1]) {
            case ("", ""): throw malformed("expected a system, a code or both")
            case ("", let code): return .noSystem(code: code)
            case (let system, ""): return .system(system)
            case (let system, let code): return .exact(system: system, code: code)
            }
        }
    }

    /// `:of-type`.
    func typedIdentifiers(_ entry: String) throws(SearchError) -> [IndexClause] {
        try fields.map { parts throws(SearchError) in
            guard parts.count == 3, !parts.contains("") else {
                throw malformed("expected system|code|value")
            }
            let typed = EntryCollector.typed(parts[2], system: parts[0], code: parts[1])
            return .all([
                .token(parameter: entry, anyOf: [.anySystem(code: parts[2])]),
                .group(
                    parameter: entry + EntrySuffix.ofType,
                    .string(parameter: "", anyOf: [.exact(typed)])),
            ])
        }
    }

    func uris(_ modifier: String?) throws(SearchError) -> [TokenMatch] {
        guard let modifier else { return texts.map { .noSystem(code: $0) } }
        guard modifier == "above" else { return texts.map { .prefix($0) } }
        return try parts().flatMap { uri -> [TokenMatch] in
            let ends = uri.indices.filter { uri[$0] == "/" }.flatMap { [$0, uri.index(after: $0)] }
            return Set(ends + [uri.endIndex]).sorted().map { .noSystem(code: String(uri[..<$0])) }
        }
    }

    /// - Parameters:
    ///   - type: the modifier.
    ///   - implied: the type of a bare id without one.
    func references(type: String?, implied: String?) throws(SearchError) -> [ReferenceMatch] {
        try texts.map { text throws(SearchError) in
            if ReferenceTarget.isID(text) { return ReferenceMatch(type: type ?? implied, id: text) }
            let target = ReferenceTarget(text)
            if let type, let named = target.typeName, named != type {
                throw malformed("modifier and value name different types")
            }
            switch target {
            case .relative(let type, let id, nil): return ReferenceMatch(type: type, id: id)
            case .absolute, .urn: return ReferenceMatch(type: nil, id: text)
            default: throw malformed("not a reference")
            }
        }
    }

    /// The clause of a kind of value without a modifier.
    ///
    /// - Parameter isSought: `false` within a group, whose entries are not separately indexed.
    func clause(
        _ kind: SearchKind, _ entry: String, isSought: Bool = true
    ) throws(SearchError) -> IndexClause {
        switch kind {
        case .token: .token(parameter: entry, anyOf: try tokens())
        case .string: .string(parameter: entry, anyOf: texts.map { .prefix($0) })
        case .reference:
            .reference(parameter: entry, anyOf: try references(type: nil, implied: nil))
        case .date: .date(parameter: entry, anyOf: try dates())
        case .number: .date(parameter: entry, anyOf: try numbers())
        case .quantity: .anyOf(try quantities(entry, isSought: isSought))
        case .uri, .composite, .special: throw malformed("not supported in a composite")
        }
    }

    /// Requires all components to match within one group. Redundant clauses on the components' own
    /// parameters let the index seek.
    func composites(
        _ entry: String, _ components: [SearchParameterDefinition.Component]
    ) throws(SearchError) -> [IndexClause] {
        try escaped.map { text throws(SearchError) in
            let parts = EscapedText.split(text, at: "$")
            guard parts.count == components.count else {
                throw malformed("expected " + components.map(\.code).joined(separator: "$"))
            }
            var sought = [IndexClause]()
            var within = [IndexClause]()
            for (position, component) in components.enumerated() {
                let part = try Terms([parts[position]], name: name)
                sought.append(try part.clause(component.kind, component.code))
                within.append(try part.clause(component.kind, String(position), isSought: false))
            }
            return .all(sought + [.group(parameter: entry, .all(within))])
        }
    }
}

/// Search parameter values, in which `\` escapes `,`, `|`, `$` and `\`.
enum EscapedText {
    static func split(_ text: String, at separator: Unicode.Scalar) -> [[UInt8]] {
        split(Array(text.utf8), at: separator)
    }

    /// The parts, still escaped.
    static func split(_ text: [UInt8], at separator: Unicode.Scalar) -> [[UInt8]] {
        var parts: [[UInt8]] = [[]]
        var isEscaped = false
        for byte in text {
            if !isEscaped, byte == UInt8(ascii: separator) {
                parts.append([])
            } else {
                parts[parts.count - 1].append(byte)
            }
            isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
        }
        return parts
    }

    static func unescape(_ text: [UInt8]) -> String {
        var plain: [UInt8] = []
        var isEscaped = false
        for byte in text {
            if !isEscaped, byte == UInt8(ascii: "\\") {
                isEscaped = true
                continue
            }
            if isEscaped, !"\\,|$".utf8.contains(byte) { plain.append(UInt8(ascii: "\\")) }
            plain.append(byte)
            isEscaped = false
        }
        if isEscaped { plain.append(UInt8(ascii: "\\")) }
        return String(decoding: plain, as: UTF8.self)
    }
}

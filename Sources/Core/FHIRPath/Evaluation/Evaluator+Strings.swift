/// String functions. Positions and lengths count Unicode scalars.
extension Evaluator {
    private typealias Scalars = [Unicode.Scalar]

    /// The cost of compiling a regular expression, in steps.
    private static let patternSteps = 1000

    func apply(_ function: Function.Text, to input: Items, arguments: [Items]) throws -> Items {
        guard let text = try string(input) else { return [] }
        if function == .substring { return try substring(of: text, arguments) }
        let strings = try arguments.compactMap(string)
        guard strings.count == arguments.count else { return [] }
        let argument = strings.first ?? ""
        switch function {
        case .upper: return [.string(text.uppercased())]
        case .lower: return [.string(text.lowercased())]
        case .length: return [.integer(text.unicodeScalars.count)]
        case .toChars: return text.unicodeScalars.map { .string(String($0)) }
        case .startsWith: return [.boolean(text.utf8.starts(with: argument.utf8))]
        case .endsWith:
            return [.boolean(text.utf8.reversed().starts(with: argument.utf8.reversed()))]
        case .trim:
            var rest = Array(text.utf8).drop(while: \.isBlank)
            while rest.last?.isBlank == true { rest.removeLast() }
            return [.string(String(utf8: rest))]
        case .contains, .indexOf, .lastIndexOf, .substring:
            let whole = Scalars(text.unicodeScalars)
            let part = Scalars(argument.unicodeScalars)
            let index =
                function == .lastIndexOf
                ? try find(part.reversed(), in: Scalars(whole.reversed())[...])
                    .map { whole.count - part.count - $0 }
                : try find(part, in: whole[...])
            return [function == .contains ? .boolean(index != nil) : .integer(index ?? -1)]
        case .split: return try split(text, at: argument).map { .string($0) }
        case .replace:
            var parts = try split(text, at: argument)
            if argument.isEmpty { parts = [""] + parts + [""] }
            try charge(bytes: parts.count * strings[1].utf8.count)
            return [.string(parts.joined(separator: strings[1]))]
        case .matches:
            return [.boolean(try pattern(argument, for: text).firstMatch(in: text) != nil)]
        case .matchesFull:
            return [.boolean(try pattern(argument, for: text).wholeMatch(in: text) != nil)]
        case .replaceMatches:
            return [.string(argument.isEmpty ? text : try replace(argument, in: text, strings[1]))]
        case .encode, .decode, .escape, .unescape:
            return try TextCodec.apply(function, format: argument, to: text).map { [.string($0)] }
                ?? []
        }
    }

    private func substring(of text: String, _ arguments: [Items]) throws -> Items {
        let scalars = text.unicodeScalars
        guard let start = try integer(arguments[0]), (0..<scalars.count).contains(start) else {
            return []
        }
        let length = try arguments.dropFirst().first.flatMap(integer) ?? Int.max
        return [.string(Self.text(scalars.dropFirst(start).prefix(max(0, length))))]
    }

    private static func text(_ scalars: some Sequence<Unicode.Scalar>) -> String {
        String(String.UnicodeScalarView(scalars))
    }

    private func find(_ part: Scalars, in whole: ArraySlice<Unicode.Scalar>) throws -> Int? {
        guard let first = part.first else { return whole.startIndex }
        for index in whole.indices where whole[index] == first {
            try charge(bytes: part.count)
            if whole[index...].starts(with: part) { return index }
        }
        return nil
    }

    /// An empty separator gives the characters.
    private func split(_ text: String, at separator: String) throws -> [String] {
        guard !separator.isEmpty else { return text.unicodeScalars.map { String($0) } }
        let separator = Scalars(separator.unicodeScalars)
        var rest = Scalars(text.unicodeScalars)[...]
        var parts: [String] = []
        while let index = try find(separator, in: rest) {
            parts.append(Self.text(rest[..<index]))
            rest = rest[(index + separator.count)...]
        }
        return parts + [Self.text(rest)]
    }

    private func pattern(_ text: String, for input: String) throws -> Regex<AnyRegexOutput> {
        if boundsPatterns {
            try charge(PatternCost.steps(text, textBytes: input.utf8.count))
        }
        if let known = patterns[text] { return known }
        guard options.allowsRegularExpressions else {
            throw FHIRPathError.evaluation("regular expressions are not allowed here")
        }
        try charge(Self.patternSteps)
        guard let regex = try? Regex(text) else {
            throw FHIRPathError.evaluation("invalid regular expression")
        }
        // With scalar semantics, Swift's Regex does not treat digits as word characters at word
        // boundaries.
        let hasWords = zip(text.utf8, text.utf8.dropFirst()).contains {
            $0 == UInt8(ascii: "\\") && "bBwW".utf8.contains($1)
        }
        let configured = regex.matchingSemantics(hasWords ? .graphemeCluster : .unicodeScalar)
            .dotMatchesNewlines().wordBoundaryKind(.simple)
        patterns[text] = configured
        return configured
    }

    /// In the substitution, `$1` and `${name}` stand for groups.
    private func replace(_ regex: String, in text: String, _ substitution: String) throws -> String
    {
        var result: [UInt8] = []
        var copied = text.startIndex
        for match in text.matches(of: try pattern(regex, for: text)) {
            result += text.utf8[copied..<match.range.lowerBound]
            copied = match.range.upperBound
            var rest = Array(substitution.utf8)[...]
            try charge(bytes: rest.count)
            while let byte = rest.first {
                var name: ArraySlice<UInt8> = []
                if rest.skip("${") {
                    name = rest.take { $0 != UInt8(ascii: "}") }
                    _ = rest.skip("}")
                } else if rest.dropFirst().first?.isDigit == true, rest.skip("$") {
                    name = rest.take(while: \.isDigit)
                } else {
                    result.append(byte)
                    rest.removeFirst()
                    continue
                }
                let group = try group(String(utf8: name), of: match.output)
                try charge(bytes: group.utf8.count)
                result += group.utf8
            }
        }
        return String(utf8: result + text.utf8[copied...])
    }

    private func group(_ name: String, of output: AnyRegexOutput) throws -> Substring {
        let number = Int(name).flatMap { (0..<output.count).contains($0) ? $0 : nil }
        guard let group = number.map({ output[$0] }) ?? output[name] else {
            throw FHIRPathError.evaluation("the substitution names a group that the pattern lacks")
        }
        return group.substring ?? ""
    }
}

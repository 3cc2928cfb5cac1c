/// One line of a mapping table: `element = source… [as TABLE] [by CODES] [in SYSTEM] [if …]`.
///
/// A class, because each message passes over hundreds of rules, and a copy retains every field.
final class MappingRule: Sendable {
    /// Where a value comes from.
    enum Source: Sendable {
        /// `PID-5.1`; without numbers, each segment of that name.
        case field(segment: String, path: [Int])
        /// `.1`: a part of the value that the table is applied to.
        case part([Int])
        /// `'text'`
        case constant(HL7Value)
        /// `@Encounter`: a reference to the resources of that type in the same group.
        case link(String)

        init(_ word: Substring) throws(HL7Error) {
            let isField = word.first != "."
            let parts = word.dropFirst(isField ? 4 : 1).split(separator: ".")
            let numbers = parts.compactMap { Int($0) }.filter { $0 > 0 }
            if word.first == "'" {
                // A constant has no parts, whatever characters it has.
                let plain = Encoding(component: 0xFF, escape: 0xFF, subcomponent: 0xFF)
                self = .constant(
                    HL7Value(bytes: ArraySlice(word.dropFirst().utf8), encoding: plain))
            } else if word.first == "@" {
                self = .link(String(word.dropFirst()))
            } else if numbers.count == parts.count, !isField {
                self = .part(numbers)
            } else if numbers.count == parts.count, word.count >= 3, word == word.uppercased(),
                word.dropFirst(3).first ?? "-" == "-"
            {
                self = .field(segment: String(word.prefix(3)), path: numbers)
            } else {
                throw HL7Error("\(word) is not a source, such as PID-5.1, .2 or 'text'")
            }
        }

        /// For messages.
        var name: String? {
            guard case .field(let segment, let path) = self else { return nil }
            return segment + (path.isEmpty ? "" : "-")
                + path.map { String($0) }.joined(separator: ".")
        }
    }

    /// `if SOURCE`, `if SOURCE = A,B`, `if SOURCE is SOURCE`, or the same with `unless`.
    struct Condition: Sendable {
        let source: Source
        /// In capitals. Empty: any value.
        var values: [String] = []
        /// What it must equal, in any case.
        var other: Source?
        let isWanted: Bool
    }

    let path: [String]
    /// Written `?=`: it applies only if neither the message nor the stored resource has a value.
    let isDefault: Bool
    /// None for `element = -`, which turns the standard rules off.
    let sources: [Source]
    let table: String?
    let codes: String?
    /// The coding system of a code that names none.
    let system: String
    let conditions: [Condition]
    /// Whether an invalid value or unknown code stops the message, instead of being left out.
    let isStrict: Bool

    /// - Parameter more: sources that follow those of the text.
    init(_ element: Substring, isDefault: Bool, _ text: Substring, more: [Source] = [])
        throws(HL7Error)
    {
        path = element.split(separator: ".").map(String.init)
        self.isDefault = isDefault
        // A quoted constant is one word, and keeps its opening quote.
        let pieces = text.split(separator: "'", omittingEmptySubsequences: false)
        guard pieces.count % 2 == 1 else { throw HL7Error("a closing quote is missing") }
        var words = pieces.enumerated().flatMap { index, piece in
            index % 2 == 1 ? ["'" + piece] : piece.split(whereSeparator: \.isWhitespace)
        }[...]
        func next() throws(HL7Error) -> Substring {
            guard let word = words.popFirst() else { throw HL7Error("the rule is incomplete") }
            return word
        }
        var sources = [Source]()
        var conditions = [Condition]()
        var table: String?
        var codes: String?
        var system = ""
        var isStrict = false
        if words == ["-"] { words = [] } else { sources = [try Source(try next())] }
        while let word = words.popFirst() {
            switch word {
            case "as": table = String(try next())
            case "by": codes = String(try next())
            case "in": system = String(try next())
            case "strict": isStrict = true
            case "if", "unless":
                var condition = Condition(source: try Source(try next()), isWanted: word == "if")
                if words.first == "=" {
                    words.removeFirst()
                    condition.values = try next().split(separator: ",").map { $0.uppercased() }
                } else if words.first == "is" {
                    words.removeFirst()
                    condition.other = try Source(try next())
                }
                conditions.append(condition)
            default: sources.append(try Source(word))
            }
        }
        self.sources = sources + more
        self.conditions = conditions
        self.table = table
        self.codes = codes
        self.system = system
        self.isStrict = isStrict
    }
}

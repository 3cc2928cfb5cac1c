/// Estimates the worst case of a regular expression, whose matching cannot be interrupted.
enum PatternCost {
    /// The characters that count as one step of an evaluation.
    private static let stepCharacters = 64.0

    /// Multiplies the choices of all quantifiers and alternatives.
    static func steps(_ pattern: String, textBytes: Int) throws -> Int {
        let length = Double(textBytes + 1)
        var rest = Substring(pattern)
        var steps = rest.first == "^" && !rest.contains("|") ? length : length * length
        var groups: [Double] = []
        while let character = rest.popFirst() {
            switch character {
            case "\\": _ = rest.popFirst()
            case "(":
                groups.append(steps)
                if rest.hasPrefix("?:") { rest.removeFirst(2) }
            case ")":
                let isRepeated = rest.first.map("*+{".contains) == true
                if groups.popLast() != steps, isRepeated {
                    throw FHIRPathError.evaluation("the pattern may take exponential time")
                }
            case "?", "|": steps *= 2
            case "*", "+": steps *= length
            case "{" where rest.prefix(while: { $0 != "}" }).contains(","): steps *= length
            default: break
            }
        }
        return Int(min(steps / stepCharacters, Double(Int32.max)))
    }
}

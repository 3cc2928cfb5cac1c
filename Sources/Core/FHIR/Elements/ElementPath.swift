/// The canonical path of an element, such as `name[0].given[1]`, with JSON names and array indices
/// from 0.
package struct ElementPath: Hashable, Sendable {
    /// One name or number of a path.
    package enum Step: Hashable, Sendable {
        case name(String)
        case index(Int)
    }

    package let steps: [Step]

    /// Longest text; FHIR's own paths stay below some hundred bytes.
    package static let bytesMax = 1_024
    /// Most digits of an index.
    private static let digitsMax = 9

    /// Parses a path; `nil` if it is not canonical or exceeds the JSON depth limit.
    package init?(_ text: some Collection<UInt8>) {
        guard text.count <= ElementPath.bytesMax else { return nil }
        var steps = [Step]()
        for part in Array(text).split(
            separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        {
            let pieces = part.split(separator: UInt8(ascii: "["), omittingEmptySubsequences: false)
            guard let name = pieces.first, ElementPath.isName(name) else { return nil }
            steps.append(.name(String(decoding: name, as: UTF8.self)))
            for piece in pieces.dropFirst() {
                guard piece.last == UInt8(ascii: "]"),
                    let number = ElementPath.number(piece.dropLast())
                else { return nil }
                steps.append(.index(number))
            }
        }
        guard steps.count <= JSONLimits.depthMax else { return nil }
        self.steps = steps
    }

    /// Letters, digits and `_`, the first no digit: what FHIR's names are made of.
    static func isName(_ text: some Collection<UInt8>) -> Bool {
        guard let first = text.first, !ASCII.isDigit(first) else { return false }
        return text.allSatisfy { ASCII.isAlphanumeric($0) || $0 == UInt8(ascii: "_") }
    }

    private static func number(_ digits: some Collection<UInt8>) -> Int? {
        guard (1...digitsMax).contains(digits.count), digits.allSatisfy(ASCII.isDigit),
            digits.count == 1 || digits.first != UInt8(ascii: "0")
        else { return nil }
        return digits.reduce(0) { $0 * 10 + Int($1 - UInt8(ascii: "0")) }
    }
}

extension ElementPath: CustomStringConvertible {
    /// The text that it was read from.
    package var description: String { ElementPath.text(steps) }

    static func text(_ steps: [Step]) -> String {
        var text = ""
        for step in steps {
            switch step {
            case .name(let name): text += text.isEmpty ? name : ".\(name)"
            case .index(let index): text += "[\(index)]"
            }
        }
        return text
    }
}

/// An element with its value, as a line of ``ElementLines`` has them.
package struct ResourceElement: Hashable, Sendable {
    package let path: ElementPath
    /// A JSON text: a string, a number, `true`, `false`, `null`, `{}` or `[]`.
    package let value: [UInt8]

    /// Parses a line; `nil` if no resource could produce it.
    package init?(line: some Collection<UInt8>) {
        guard let end = line.firstIndex(of: UInt8(ascii: "=")), let path = ElementPath(line[..<end])
        else { return nil }
        value = Array(line[line.index(after: end)...])
        self.path = path
        guard let root = try? JSONDocument(parsing: value).root, root.range == 0..<value.count
        else { return nil }
        // A container must be exactly `{}` or `[]`, and adds one level of depth.
        guard
            root.kind != .object && root.kind != .array
                || value.count == 2 && path.steps.count < JSONLimits.depthMax
        else { return nil }
    }
}

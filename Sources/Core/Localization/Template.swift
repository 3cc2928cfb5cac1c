/// A message with placeholders such as `{0}`, and with `<a>` and `</a>` around the words of links.
struct Template {
    enum Part {
        case text(String)
        case value(Int)
        case linkEdge
    }

    private(set) var parts: [Part] = []

    /// Reads bytes, since a combining mark after a placeholder forms one Character with its brace.
    init(_ text: String) {
        var rest = Array(text.utf8)[...]
        var literal = [UInt8]()
        while let byte = rest.first {
            let token = Self.token(rest)
            if token == nil { literal.append(byte) }
            rest.removeFirst(token?.length ?? 1)
            if token != nil || rest.isEmpty, !literal.isEmpty {
                parts.append(.text(String(decoding: literal, as: UTF8.self)))
                literal = []
            }
            if let token { parts.append(token.part) }
        }
    }

    private static func token(_ rest: ArraySlice<UInt8>) -> (part: Part, length: Int)? {
        switch rest.first {
        case UInt8(ascii: "<"):
            return ["<a>", "</a>"].first { rest.starts(with: $0.utf8) }.map {
                (.linkEdge, $0.count)
            }
        case UInt8(ascii: "{"):
            let digits = rest.dropFirst().prefix { $0 != UInt8(ascii: "}") }
            guard digits.endIndex < rest.endIndex else { return nil }
            return Int(String(decoding: digits, as: UTF8.self)).map {
                (.value($0), digits.count + 2)
            }
        default: return nil
        }
    }

    /// The text with its values, cut at the edges of links.
    func filled(_ values: [String]) -> [String] {
        var runs = [""]
        for part in parts {
            switch part {
            case .text(let text): runs[runs.count - 1] += text
            case .value(let index):
                runs[runs.count - 1] +=
                    values.indices.contains(index) ? values[index] : "{\(index)}"
            case .linkEdge: runs.append("")
            }
        }
        return runs
    }
}

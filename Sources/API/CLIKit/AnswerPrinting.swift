import FHIR

/// A JSON answer as `name: value` lines.
enum AnswerPrinting {
    static func lines(_ view: JSONView, indent: Int) -> [String] {
        let space = String(repeating: " ", count: indent)
        var lines = [String]()
        // The node sorts members by name, but a reader looks for the id first.
        let members = Array(view.members)
        let id = members.filter { $0.key.string == "id" }
        for (key, value) in id + members.filter({ $0.key.string != "id" }) {
            let name = key.string ?? ""
            switch value.kind {
            case .object:
                lines.append("\(space)\(name):")
                lines += self.lines(value, indent: indent + 2)
            case .array:
                lines += array(name, value, indent: indent)
            case .string:
                // Multi-line values, such as a signed note, are indented below their name.
                let parts = (value.string ?? "").split(separator: "\n").map(String.init)
                if parts.count > 1 {
                    lines.append("\(space)\(name):")
                    lines += parts.map { "\(space)  \($0)" }
                } else {
                    lines.append("\(space)\(name): \(parts.first ?? "")")
                }
            case .number, .boolean, .null:
                lines.append("\(space)\(name): \(String(decoding: value.rawBytes, as: UTF8.self))")
            }
        }
        return lines
    }

    private static func array(_ name: String, _ value: JSONView, indent: Int) -> [String] {
        let space = String(repeating: " ", count: indent)
        let elements = Array(value.elements)
        guard elements.contains(where: { $0.kind == .object }) else {
            let words = elements.map { $0.string ?? String(decoding: $0.rawBytes, as: UTF8.self) }
            return ["\(space)\(name): \(words.isEmpty ? "none" : words.joined(separator: ", "))"]
        }
        // List the objects below the name, each starting with a dash.
        return ["\(space)\(name):"]
            + elements.flatMap { element in
                let inner = lines(element, indent: indent + 4)
                guard let first = inner.first else { return [String]() }
                return ["\(space)  - \(first.drop { $0 == " " })"] + inner.dropFirst()
            }
    }
}

import CairnKit

/// A value whose references are replaced; one without a target becomes a logical reference.
struct Rewritten: JSONWritable {
    let value: JSONView
    let targets: [String: String]?

    func write(to writer: inout JSONWriter) {
        switch value.kind {
        case .array: value.elements.map { Self(value: $0, targets: targets) }.write(to: &writer)
        case .object:
            writer.beginObject()
            for (key, member) in value.members {
                if let targets, key.isString("reference"), let text = member.string {
                    write(text, as: targets[text], to: &writer)
                } else {
                    writer.key(key.string ?? "")
                    Self(value: member, targets: targets).write(to: &writer)
                }
            }
            writer.endObject()
        default: writer.raw(value.rawBytes)
        }
    }

    private func write(_ text: String, as target: String?, to writer: inout JSONWriter) {
        if let target { return writer.member("reference", target) }
        guard value["identifier"] == nil else { return }
        var identifier = JSONObject(["value": text])
        if case .conditional(_, let query) = ReferenceTarget(text),
            let parts = (try? QueryString.pairs(query))?.first(where: { $0.name == "identifier" })?
                .value.split(separator: "|").map(String.init), parts.count == 2
        {
            identifier = .identifier(parts[0], parts[1])
        }
        writer.key("identifier")
        identifier.write(to: &writer)
    }
}

extension JSONView {
    /// The texts of all literal references in it, in order, each once.
    var references: [String] {
        var all = [String]()
        var seen = Set<String>()
        func visit(_ view: JSONView) {
            for element in view.elements { visit(element) }
            for (key, value) in view.members {
                if key.isString("reference"), let text = value.string {
                    if seen.insert(text).inserted { all.append(text) }
                } else {
                    visit(value)
                }
            }
        }
        visit(self)
        return all
    }

    var typeAndID: String? {
        resourceType.flatMap { type in self["id"]?.string.map { "\(type)/\($0)" } }
    }

    /// Without white space.
    var compact: [UInt8] {
        JSONObject(["value": Rewritten(value: self, targets: nil)]).bytes
    }
}

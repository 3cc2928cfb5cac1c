import FHIR
import FHIRAPI
import FHIRSearch

/// A value whose references are replaced; one without a target becomes a logical reference.
struct Rewritten: JSONWritable {
    let value: JSONView
    let targets: [String: String]?

    var isEmptyJSON: Bool { false }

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
            identifier = JSONObject(["system": parts[0], "value": parts[1]])
        }
        writer.key("identifier")
        identifier.write(to: &writer)
    }
}

extension JSONView {
    /// The texts of all literal references in it, in order, each once.
    var references: [String] {
        var (all, seen) = ([String](), Set<String>())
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
        guard let type = self["resourceType"]?.string, let id = self["id"]?.string else {
            return nil
        }
        return "\(type)/\(id)"
    }

    /// Without white space.
    var compact: [UInt8] {
        JSONObject(["value": Rewritten(value: self, targets: nil)]).bytes
    }

    /// A copy of an object with other values for some members; `nil` removes one.
    func replacing(_ changes: KeyValuePairs<String, (any JSONWritable)?>) -> [UInt8] {
        var object = JSONObject([:])
        for (key, value) in members {
            guard let name = key.string, !changes.contains(where: { $0.key == name }) else {
                continue
            }
            object.add(name, value)
        }
        object.add(contentsOf: JSONObject(changes))
        return object.bytes
    }
}

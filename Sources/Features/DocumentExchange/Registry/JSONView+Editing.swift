import FHIR
import FHIRAPI

extension JSONView {
    /// This object with some members set; `nil` removes one.
    func setting(_ changes: KeyValuePairs<String, (any JSONWritable)?>) -> JSONObject {
        var object = JSONObject([:])
        for (key, value) in members {
            guard let name = key.string, !changes.contains(where: { $0.key == name }) else {
                continue
            }
            object.add(name, value)
        }
        object.add(contentsOf: JSONObject(changes))
        return object
    }

    /// The JSON with another text in each `reference` and `url` for which `change` returns one.
    func relinked(_ change: (_ key: String, _ link: String) -> String?) -> [UInt8] {
        var writer = JSONWriter()
        relink(into: &writer, change)
        return writer.bytes
    }

    private func relink(into writer: inout JSONWriter, _ change: (String, String) -> String?) {
        switch kind {
        case .array:
            writer.beginArray()
            for element in elements { element.relink(into: &writer, change) }
            writer.endArray()
        // A FHIR document keeps its own links.
        case .object where self["resourceType"]?.string != "Bundle":
            writer.beginObject()
            for (key, value) in members {
                let name = key.string ?? ""
                writer.key(name)
                if name == "reference" || name == "url", let link = value.string {
                    writer.string(change(name, link) ?? link)
                } else {
                    value.relink(into: &writer, change)
                }
            }
            writer.endObject()
        default: writer.raw(rawBytes)
        }
    }

    /// The extensions with this URL.
    func extensions(_ url: String) -> [JSONView] {
        items("extension").filter { $0["url"]?.string == url }
    }
}

extension JSONObject {
    var view: JSONView { get throws { try JSONDocument(parsing: bytes).root } }
}

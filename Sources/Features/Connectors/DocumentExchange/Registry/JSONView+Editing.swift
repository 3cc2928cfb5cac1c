import CairnKit

extension JSONView {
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

}

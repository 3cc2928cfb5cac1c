import FHIR
import LedgerCore

/// Writes one resource of the directory, element by element.
struct DirectoryWriter {
    /// Where HL7's code systems are.
    static let codes = "http://terminology.hl7.org/CodeSystem/"

    let id: Identifier
    private let type: String
    private var writer = JSONWriter(capacityBytes: 512)

    /// - Parameter system: of the identifier by which a consent names it.
    init(_ type: String, _ id: Identifier, _ system: String) {
        self.type = type
        self.id = id
        writer.beginObject()
        writer.member("resourceType", type)
        writer.member("id", "\(id)")
        list("identifier", ["\(id)"]) { entry, id in
            entry.object { entry in
                entry.text("system", system)
                entry.text("value", id)
            }
        }
    }

    /// What was written up to now, in short.
    var content: Digest { Digest.sha256(writer.bytes) }

    /// - Parameter changed: since when it says what it says.
    consuming func finish(changed: String) -> CareDirectory.Entry {
        key("meta")
        object { $0.text("lastUpdated", changed) }
        writer.endObject()
        return CareDirectory.Entry(type: type, id: "\(id)", json: writer.bytes)
    }

    mutating func key(_ name: String) { writer.key(name) }

    mutating func string(_ text: String) { writer.string(text) }

    mutating func text(_ name: String, _ text: String) { writer.member(name, text) }

    mutating func flag(_ name: String, _ value: Bool) {
        writer.key(name)
        writer.boolean(value)
    }

    /// A member whose value is JSON already.
    mutating func raw(_ name: String, _ json: ArraySlice<UInt8>) {
        writer.key(name)
        writer.raw(json)
    }

    mutating func object(_ body: (inout DirectoryWriter) -> Void) {
        writer.beginObject()
        body(&self)
        writer.endObject()
    }

    /// Nothing where the list is empty: FHIR has no empty ones.
    mutating func list<Element>(
        _ name: String, _ elements: [Element], _ write: (inout DirectoryWriter, Element) -> Void
    ) {
        guard !elements.isEmpty else { return }
        writer.key(name)
        writer.beginArray()
        for element in elements { write(&self, element) }
        writer.endArray()
    }

    mutating func reference(_ type: String, _ id: Identifier, _ display: String? = nil) {
        object { entry in
            entry.text("reference", "\(type)/\(id)")
            if let display { entry.text("display", display) }
        }
    }

    mutating func coding(_ system: String, _ code: String) {
        object { entry in
            entry.text("system", system)
            entry.text("code", code)
        }
    }

    mutating func concepts(_ name: String, _ system: String, _ codes: [String]) {
        list(name, codes) { entry, code in
            entry.object { entry in entry.list("coding", [code]) { $0.coding(system, $1) } }
        }
    }
}

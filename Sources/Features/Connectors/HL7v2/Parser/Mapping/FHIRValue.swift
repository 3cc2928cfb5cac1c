package import FHIR

/// A value of a `Draft`: JSON with placeholders, which are resolved when the message is stored.
///
/// `JSONValue` has no links, and could not tell HL7's null from a stored `null`.
package enum FHIRValue: JSONWritable, Equatable {
    case string(String)
    /// A number or a boolean, as JSON has it.
    case literal(String)
    case list([FHIRValue])
    case object([String: FHIRValue])
    /// HL7's `""`: an update removes the element.
    case null
    /// The text of a reference that is known only when the message is stored.
    case link(Link)

    /// What a resource of a message can refer to.
    package enum Link: Sendable, Hashable {
        case patient
        /// The message as it was received.
        case original
        /// By its place in `MappedMessage.drafts`.
        case draft(Int)
    }

    /// A copy of parsed JSON.
    package init(_ view: JSONView) {
        switch view.kind {
        case .string: self = .string(view.string ?? "")
        case .array: self = .list(view.elements.map(FHIRValue.init))
        case .object:
            let members = view.members.map { ($0.key.string ?? "", FHIRValue($0.value)) }
            self = .object(Dictionary(members) { $1 })
        default: self = .literal(String(decoding: view.rawBytes, as: UTF8.self))
        }
    }

    /// An object of the texts that are not empty.
    init(texts: KeyValuePairs<String, String?>) {
        var members = [String: FHIRValue]()
        for case (let name, let text?) in texts where !text.isEmpty {
            members[name] = .string(text)
        }
        self = .object(members)
    }

    /// A member of an object.
    package subscript(name: String) -> FHIRValue? {
        get { members[name] }
        set {
            var members = members
            members[name] = newValue
            self = .object(members)
        }
    }

    /// The members of an object; empty for anything else.
    package var members: [String: FHIRValue] {
        if case .object(let members) = self { members } else { [:] }
    }

    /// The items of a list; empty for anything else.
    package var items: [FHIRValue] { if case .list(let items) = self { items } else { [] } }

    /// The text of a string or a literal.
    package var text: String? {
        switch self {
        case .string(let text), .literal(let text): text
        default: nil
        }
    }

    /// What lies at a dotted path, through the first item of each list.
    package func at(_ path: String) -> FHIRValue? {
        path.split(separator: ".").reduce(Optional(self)) { value, name in
            (value?.items.first ?? value)?[String(name)]
        }
    }

    /// The value with its links filled in, and without nulls and what they leave empty.
    package func resolved(_ links: [Link: String] = [:]) -> FHIRValue? {
        switch self {
        case .string, .literal: return self
        case .null: return nil
        case .link(let link): return links[link].map(FHIRValue.string)
        case .list(let items):
            let kept = items.compactMap { $0.resolved(links) }
            return kept.isEmpty ? nil : .list(kept)
        case .object(let members):
            let kept = members.compactMapValues { $0.resolved(links) }
            return kept.isEmpty ? nil : .object(kept)
        }
    }

    /// The JSON text of a resolved value.
    package var json: [UInt8] { jsonValue.bytes }

    /// Appends the JSON of a resolved value.
    package func write(to writer: inout JSONWriter) {
        switch self {
        case .string(let text): writer.string(text)
        case .literal(let text): writer.raw(text.utf8)
        case .null, .link: writer.raw("null".utf8)
        case .list(let items):
            writer.beginArray()
            for item in items { item.write(to: &writer) }
            writer.endArray()
        case .object(let members):
            writer.beginObject()
            if let type = members["resourceType"]?.text { writer.member("resourceType", type) }
            for name in members.keys.sorted() where name != "resourceType" {
                writer.key(name)
                members[name]?.write(to: &writer)
            }
            writer.endObject()
        }
    }

    /// Everything at a dotted path, through all items of each list.
    package func all(_ path: String) -> [FHIRValue] {
        path.split(separator: ".").reduce([self]) { values, name in
            values.compactMap { $0[String(name)] }.flatMap { value in
                if case .list(let items) = value { items } else { [value] }
            }
        }
    }

    /// A CodeableConcept in words.
    package var words: String? { (self["text"] ?? at("coding.display") ?? at("coding.code"))?.text }

    /// The values of a resource's identifiers in one system.
    package func identifiers(in system: String) -> [String] {
        all("identifier").filter { $0["system"]?.text == system }.compactMap { $0["value"]?.text }
    }

    /// An element's first extension with a URL.
    func extended(by url: String) -> FHIRValue? {
        all("extension").first { $0["url"]?.text == url }
    }
}

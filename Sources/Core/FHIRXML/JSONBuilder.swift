import FHIR

/// Builds a resource's JSON while its XML is parsed. Only open elements are kept as objects; closed
/// ones are already JSON text.
final class JSONBuilder: XMLHandler {
    /// The resource, once its root element has ended.
    private(set) var json: [UInt8] = []
    private var open: [OpenElement] = []
    private var narrative: XHTMLWriter?

    func start(_ tag: XMLTag) throws(XMLError) {
        if let narrative { return try narrative.start(tag) }
        let element = try makeElement(tag)
        open.append(element)
        if element.type.form == .xhtml {
            narrative = XHTMLWriter()
            try narrative?.start(tag)
            return
        }
        guard tag.namespace == FHIRXML.namespace else {
            throw XMLError(
                "\(XMLError.quoted(tag.name)) must be in the namespace \(FHIRXML.namespace)")
        }
        for attribute in tag.attributes where !attribute.isSchemaHint {
            try element.take(attribute)
        }
    }

    func text(_ bytes: some Collection<UInt8>) throws(XMLError) {
        if let narrative { return narrative.text(bytes) }
        guard bytes.allSatisfy(\.isXMLSpace) else {
            throw XMLError(
                "`\(open.last?.name ?? "")` must not contain text; "
                    + "values belong in the attribute `value`")
        }
    }

    func end() throws(XMLError) {
        if let narrative {
            narrative.end()
            guard narrative.isComplete else { return }
            open.last?.value = OpenElement.string(String(decoding: narrative.bytes, as: UTF8.self))
            self.narrative = nil
        }
        guard let element = open.popLast() else { return }
        if let parent = open.last { try parent.add(element) } else { json = element.object() }
    }

    private func makeElement(_ tag: XMLTag) throws(XMLError) -> OpenElement {
        guard let parent = open.last, parent.type.form != .anyResource else {
            guard let type = TypeLayout(resourceType: tag.name) else {
                throw XMLError("\(XMLError.quoted(tag.name)) is not a FHIR R4 resource type")
            }
            return OpenElement(tag.name, type, isList: false)
        }
        guard let element = parent.type.ofChildren.element(named: tag.name) else {
            throw XMLError("\(parent.type.name) has no element \(XMLError.quoted(tag.name))")
        }
        guard !parent.type.hasAttribute(tag.name) else {
            throw XMLError("`\(tag.name)` of `\(parent.name)` must be an attribute")
        }
        return OpenElement(tag.name, element.type, isList: element.isList)
    }
}

extension TypeLayout {
    /// The type that defines the child elements: a primitive has those of `Element`.
    var ofChildren: TypeLayout { if case .primitive = form { .element } else { self } }

    /// Whether XML has this element as an attribute.
    func hasAttribute(_ name: String) -> Bool {
        name == "id" ? !isResource && form != .anyResource : name == "url" && isExtension
    }
}

/// An element whose end tag has not been read.
private final class OpenElement {
    /// The JSON values of one name, and the ids and extensions that go in `_name`.
    private struct Member {
        let name: String
        let isList: Bool
        var values = JSONWriter(capacityBytes: 0)
        var extras = JSONWriter(capacityBytes: 0)
        var hasValues = false
        var hasExtras = false

        mutating func append(value: [UInt8]?, extra: [UInt8]?) {
            if let value { values.raw(value) } else { values.raw("null".utf8) }
            if let extra { extras.raw(extra) } else { extras.raw("null".utf8) }
            hasValues = hasValues || value != nil
            hasExtras = hasExtras || extra != nil
        }
    }

    let name: String
    let type: TypeLayout
    let isList: Bool
    /// The JSON of a primitive's value, of a narrative, or of the resource that this one wraps.
    var value: [UInt8]?
    private var members: [Member] = []

    init(_ name: String, _ type: TypeLayout, isList: Bool) {
        self.name = name
        self.type = type
        self.isList = isList
    }

    static func string(_ text: String) -> [UInt8] {
        var writer = JSONWriter(capacityBytes: text.utf8.count + 2)
        writer.string(text)
        return writer.bytes
    }

    func take(_ attribute: XMLTag.Attribute) throws(XMLError) {
        if attribute.namespace == nil, attribute.name == "value",
            case .primitive(let kind) = type.form
        {
            value = try primitive(attribute.value, kind)
        } else if attribute.namespace == nil, type.hasAttribute(attribute.name) {
            members.append(Member(name: attribute.name, isList: false))
            members[members.count - 1].append(value: Self.string(attribute.value), extra: nil)
        } else {
            throw XMLError("`\(name)` has no attribute \(XMLError.quoted(attribute.name))")
        }
    }

    private func primitive(_ text: String, _ kind: JSONKind) throws(XMLError) -> [UInt8] {
        guard kind != .string else { return Self.string(text) }
        // XML allows a plus sign before a number, and JSON does not.
        let isSigned = kind == .number && text.hasPrefix("+") && !text.hasPrefix("+-")
        let bytes = Array(text.utf8.dropFirst(isSigned ? 1 : 0))
        guard let root = try? JSONDocument(parsing: bytes, limits: JSONLimits(nodes: 2)).root,
            root.kind == kind
        else {
            let expected = kind == .boolean ? "true or false" : "a number such as 12 or 0.5"
            throw XMLError("`\(name)` is not a valid \(type.name): expected \(expected)")
        }
        return Array(root.rawBytes)
    }

    /// Adds a completed child.
    func add(_ child: OpenElement) throws(XMLError) {
        if type.form == .anyResource {
            guard value == nil else { throw XMLError("`\(name)` must contain only one resource") }
            value = child.object()
            return
        }
        let index = members.lastIndex { $0.name == child.name } ?? members.count
        if index == members.count {
            members.append(Member(name: child.name, isList: child.isList))
        } else if !child.isList {
            throw XMLError("`\(child.name)` must not be repeated in \(type.name)")
        }
        if child.type.form == .complex {
            return members[index].append(value: child.object(), extra: nil)
        }
        guard child.value != nil || !child.members.isEmpty else {
            let expected = child.type.form == .anyResource ? "a resource" : "a value or extensions"
            throw XMLError("`\(child.name)` is empty: expected \(expected)")
        }
        members[index].append(
            value: child.value, extra: child.members.isEmpty ? nil : child.object())
    }

    /// The JSON object of its attributes and children.
    func object() -> [UInt8] {
        var writer = JSONWriter()
        func write(_ key: String, _ values: JSONWriter, isList: Bool) {
            writer.key(key)
            if isList { writer.beginArray() }
            writer.raw(values.bytes)
            if isList { writer.endArray() }
        }
        writer.beginObject()
        if type.isResource { writer.member("resourceType", name) }
        for member in members {
            if member.hasValues {
                write(member.name, member.values, isList: member.isList)
            }
            if member.hasExtras { write("_" + member.name, member.extras, isList: member.isList) }
        }
        writer.endObject()
        return writer.bytes
    }
}

import FHIR

/// One value of an element as JSON text, so that what a patch does not touch keeps its digits.
struct ElementValue {
    var property: FHIRProperty
    var json: ArraySlice<UInt8>?
    /// The id and extensions of a primitive.
    var extras: ArraySlice<UInt8>?

    /// Writes the members for the values of one element; nothing for none.
    static func write(_ values: [ElementValue], isList: Bool, to writer: inout JSONWriter) {
        guard let property = values.first?.property else { return }
        for (key, texts) in [
            (property.key, values.map(\.json)), (property.extrasKey, values.map(\.extras)),
        ] where texts.contains(where: { $0 != nil }) {
            writer.key(key)
            if isList { writer.beginArray() }
            for text in isList ? texts : [texts[0]] { writer.raw(text ?? ArraySlice("null".utf8)) }
            if isList { writer.endArray() }
        }
    }
}

extension ElementValue {
    /// The content of a part of a Parameters resource as a value of the element `name` of `owner`:
    /// its `value[x]`, its resource, or its parts as children.
    init(part: FHIRPathNode, name: String, of owner: FHIRType) throws(Issue) {
        guard
            let candidates = owner.elements[name]?.properties
                ?? owner.properties[name].map({ [$0] })
        else { throw Issue(.invalid, "the name is not an element of \(owner.name)") }
        if let value = part.children("value").first ?? part.children("resource").first {
            guard let property = Self.property(for: value.type, among: candidates) else {
                throw Issue(
                    .invalid,
                    "\(owner.name).\(name) does not take a value of type \(value.typeName)")
            }
            self.init(
                property: property, json: value.json?.rawBytes, extras: value.extras?.rawBytes)
            return
        }
        let parts = part.children("part")
        guard !parts.isEmpty, candidates.count == 1, candidates[0].type.kind != .resource else {
            throw Issue(.invalid, "the value for \(owner.name).\(name) needs a value[x]")
        }
        let object = try Self.object(parts: parts, type: candidates[0].type)
        let isPrimitive = candidates[0].type.kind == .primitive
        self.init(
            property: candidates[0], json: isPrimitive ? nil : object,
            extras: isPrimitive ? object : nil)
    }

    private static func object(parts: [FHIRPathNode], type: FHIRType) throws(Issue) -> ArraySlice<
        UInt8
    > {
        var names: [String] = []
        var values: [String: [ElementValue]] = [:]
        for part in parts {
            let value = try ElementValue(
                part: part, name: part.json?["name"]?.string ?? "", of: type)
            let name = value.property.elementName
            if values[name] == nil { names.append(name) }
            values[name, default: []].append(value)
        }
        var writer = JSONWriter()
        writer.beginObject()
        for name in names {
            let isList = type.elements[name]?.isList == true
            guard isList || values[name]?.count == 1 else {
                throw Issue(.invalid, "\(type.name).\(name) does not repeat; expected one part")
            }
            write(values[name] ?? [], isList: isList, to: &writer)
        }
        writer.endObject()
        return writer.bytes[...]
    }

    /// The same type, or else a base type, or else the one primitive with the same form in JSON:
    /// clients send a `code` or `xhtml` as `valueString`, and a `dateTime` as `valueDate`.
    private static func property(
        for type: FHIRType, among candidates: [FHIRProperty]
    ) -> FHIRProperty? {
        func form(_ type: FHIRType) -> SystemType? {
            guard type.kind == .primitive else { return type.systemType }
            if type.systemType == .integer || type.systemType == .decimal { return .decimal }
            return type.systemType == .boolean ? .boolean : .string
        }
        let similar = candidates.filter { form(type) != nil && form($0.type) == form(type) }
        return candidates.first { $0.type === type }
            ?? candidates.first { type.isSubtype(of: $0.type.name) }
            ?? (similar.count == 1 ? similar[0] : nil)
    }
}

extension FHIRPathNode {
    /// The values of one of its elements.
    func values(of name: String) -> [ElementValue] {
        children(name).compactMap { child in
            child.property.map {
                ElementValue(
                    property: $0, json: child.json?.rawBytes, extras: child.extras?.rawBytes)
            }
        }
    }

    /// Its element, and its position among `values(of:)` that element; nil for the root.
    var place: (owner: FHIRPathNode, name: String, position: Int)? {
        guard let parent, let name = property?.elementName,
            let position = parent.children(name).firstIndex(where: { $0.index == index })
        else { return nil }
        return (parent, name, position)
    }

    /// The whole resource, with other values for one element of this node.
    func resource(setting name: String, to values: [ElementValue]) -> [UInt8] {
        let isList = type.elements[name]?.isList == true
        var unwritten = values
        var writer = JSONWriter()
        writer.beginObject()
        var members = container?.members
        while let (key, value) = members?.next() {
            let key = key.string ?? ""
            if type.properties[String(key.drop { $0 == "_" })]?.elementName == name {
                ElementValue.write(unwritten, isList: isList, to: &writer)
                unwritten = []
            } else {
                writer.key(key)
                writer.raw(value.rawBytes)
            }
        }
        ElementValue.write(unwritten, isList: isList, to: &writer)
        writer.endObject()
        guard let place else { return writer.bytes }
        var siblings = place.owner.values(of: place.name)
        if type.kind == .primitive {
            let isEmpty = writer.bytes.elementsEqual("{}".utf8)
            siblings[place.position].extras = isEmpty && json != nil ? nil : writer.bytes[...]
        } else {
            siblings[place.position].json = writer.bytes[...]
        }
        return place.owner.resource(setting: place.name, to: siblings)
    }
}

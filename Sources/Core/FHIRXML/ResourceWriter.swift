import FHIR

/// Writes a resource as XML, with its elements in the order of their definitions.
struct ResourceWriter {
    /// What JSON has under `name` and `_name`.
    private struct Member {
        let name: String
        let element: TypeLayout.Element
        var values: JSONView?
        var extras: JSONView?
    }

    private(set) var bytes: [UInt8] = []
    private let isPretty: Bool
    private var depth = 0

    init(isPretty: Bool) { self.isPretty = isPretty }

    mutating func writeDocument(_ resource: JSONView) throws(XMLError) {
        bytes.reserveCapacity(resource.range.count * 3 / 2)
        bytes.append(contentsOf: #"<?xml version="1.0" encoding="UTF-8"?>"#.utf8)
        try writeResource(resource)
        newLine()
    }

    private mutating func writeResource(_ resource: JSONView) throws(XMLError) {
        guard let name = resource["resourceType"]?.string, let type = TypeLayout(resourceType: name)
        else { throw XMLError("resourceType is missing or not a FHIR R4 resource type") }
        try writeElement(name, type, object: resource, value: nil)
    }

    /// - Parameters:
    ///   - object: the members of a complex type, or the id and extensions of a primitive.
    ///   - value: the value of a primitive.
    private mutating func writeElement(
        _ name: String, _ type: TypeLayout, object: JSONView?, value: JSONView?
    ) throws(XMLError) {
        newLine()
        bytes.append(UInt8(ascii: "<"))
        bytes.append(contentsOf: name.utf8)
        if type.isResource { bytes.appendAttribute("xmlns", FHIRXML.namespace.utf8) }
        var children: [Member] = []
        for member in try members(of: object, type.ofChildren) {
            guard type.hasAttribute(member.name) else {
                children.append(member)
                continue
            }
            guard member.extras == nil, let value = member.values else {
                throw XMLError("`\(member.name)` of `\(name)` cannot have extensions in XML")
            }
            try writeAttribute(member.name, value, of: name)
        }
        if let value { try writeAttribute("value", value, of: name) }
        guard !children.isEmpty else { return bytes.append(contentsOf: "/>".utf8) }
        bytes.append(UInt8(ascii: ">"))
        depth += 1
        for child in children { try write(child) }
        close(name)
    }

    private mutating func writeAttribute(
        _ name: String, _ value: JSONView, of element: String
    ) throws(XMLError) {
        guard [.string, .number, .boolean].contains(value.kind) else {
            throw XMLError("`\(name)` of `\(element)` must be a primitive")
        }
        bytes.appendAttribute(name, value.kind == .string ? value.utf8 : value.rawBytes)
    }

    private func members(of object: JSONView?, _ type: TypeLayout) throws(XMLError) -> [Member] {
        guard let object else { return [] }
        guard object.kind == .object else { throw XMLError("\(type.name) must be a JSON object") }
        var members: [Member] = []
        for (key, value) in object.members where !(type.isResource && key.isString("resourceType"))
        {
            let isExtra = key.utf8.first == UInt8(ascii: "_")
            let name = String(decoding: key.utf8.dropFirst(isExtra ? 1 : 0), as: UTF8.self)
            guard let element = type.element(named: name) else {
                throw XMLError("\(type.name) has no element \(XMLError.quoted(name))")
            }
            let index = members.lastIndex { $0.name == name } ?? members.count
            if index == members.count { members.append(Member(name: name, element: element)) }
            if isExtra { members[index].extras = value } else { members[index].values = value }
        }
        return members.sorted { $0.element.position < $1.element.position }
    }

    private mutating func write(_ member: Member) throws(XMLError) {
        var values = member.values?.elementsOrSelf
        var extras = member.extras?.elementsOrSelf
        let type = member.element.type
        while true {
            var value = values?.next()
            var extra = extras?.next()
            guard value != nil || extra != nil else { return }
            if value?.kind == .null { value = nil }
            if extra?.kind == .null { extra = nil }
            switch (type.form, value, extra) {
            case (_, nil, nil): continue
            case (.primitive, _, _):
                try writeElement(member.name, type, object: extra, value: value)
            case (.complex, _, nil): try writeElement(member.name, type, object: value, value: nil)
            case (.xhtml, let div?, nil): writeNarrative(div.utf8)
            case (.anyResource, let resource?, nil):
                newLine()
                bytes.append(contentsOf: "<\(member.name)>".utf8)
                depth += 1
                try writeResource(resource)
                close(member.name)
            default: throw XMLError("`_\(member.name)` cannot be expressed in XML")
            }
        }
    }

    /// A stored narrative may lack its namespace or be malformed in ways that validation lets
    /// pass. Copied as it is, it could break the whole document.
    private mutating func writeNarrative(_ div: ArraySlice<UInt8>) {
        newLine()
        let writer = XHTMLWriter()
        if (try? SAXParser.parse(Array(div), into: writer)) != nil {
            return bytes.append(contentsOf: writer.bytes)
        }
        bytes.append(contentsOf: "<div xmlns=\"\(XHTMLWriter.namespace)\">".utf8)
        bytes.appendEscaped(div, inAttribute: false)
        bytes.append(contentsOf: "</div>".utf8)
    }

    private mutating func close(_ name: String) {
        depth -= 1
        newLine()
        bytes.append(contentsOf: "</".utf8)
        bytes.append(contentsOf: name.utf8)
        bytes.append(UInt8(ascii: ">"))
    }

    private mutating func newLine() {
        guard isPretty else { return }
        bytes.append(0x0A)
        bytes.append(contentsOf: repeatElement(0x20, count: depth * 2))
    }
}

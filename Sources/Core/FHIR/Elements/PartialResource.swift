/// A resource put together from some of its elements: exactly these, and valid JSON.
///
/// Omitted array items leave no gaps. A primitive array and its extensions (`given`, `_given`) stay
/// aligned: each has `null` where only the other has a value.
package struct PartialResource {
    private let root = Part()

    /// A node of the tree, which is built once and never shared.
    private final class Part {
        var value: [UInt8]?
        var members: [String: Part] = [:]
        var elements: [Int: Part] = [:]
    }

    /// Puts elements together; `nil` where two cannot be in one resource.
    package init?(_ elements: [ResourceElement]) {
        for element in elements {
            guard let part = place(element.path), part.value == nil, part.members.isEmpty,
                part.elements.isEmpty
            else { return nil }
            part.value = element.value
        }
    }

    /// Finds or creates the node at a path; `nil` below a scalar, or if a node would be both an
    /// object and an array.
    private func place(_ path: ElementPath) -> Part? {
        var part = root
        for step in path.steps {
            guard part.value == nil else { return nil }
            let next: Part
            switch step {
            case .name(let name):
                guard part.elements.isEmpty else { return nil }
                next = part.members[name] ?? Part()
                part.members[name] = next
            case .index(let index):
                guard part.members.isEmpty else { return nil }
                next = part.elements[index] ?? Part()
                part.elements[index] = next
            }
            part = next
        }
        return part
    }

    /// The resource without white space: `resourceType` first, other members by name.
    package var json: [UInt8] {
        var json = [UInt8]()
        PartialResource.write(object: root, to: &json)
        return json
    }

    private static func write(_ part: Part, pair: Part?, to json: inout [UInt8]) {
        if let value = part.value {
            json += value
        } else if part.elements.isEmpty {
            write(object: part, to: &json)
        } else {
            let places = Set(part.elements.keys).union((pair?.elements ?? [:]).keys)
            var mark = UInt8(ascii: "[")
            for place in places.sorted() {
                json.append(mark)
                mark = UInt8(ascii: ",")
                if let element = part.elements[place] {
                    write(element, pair: nil, to: &json)
                } else {
                    json += "null".utf8
                }
            }
            json.append(UInt8(ascii: "]"))
        }
    }

    private static func write(object part: Part, to json: inout [UInt8]) {
        func order(_ name: String) -> (Int, String) { (name == "resourceType" ? 0 : 1, name) }
        json.append(UInt8(ascii: "{"))
        var isFirst = true
        for (name, member) in part.members.sorted(by: { order($0.key) < order($1.key) }) {
            if !isFirst { json.append(UInt8(ascii: ",")) }
            isFirst = false
            json += "\"\(name)\":".utf8
            let pair = name.hasPrefix("_") ? String(name.dropFirst()) : "_\(name)"
            write(member, pair: part.members[pair], to: &json)
        }
        json.append(UInt8(ascii: "}"))
    }
}
